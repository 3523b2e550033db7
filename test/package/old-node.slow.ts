// installed.test.ts has the same checks with a Node.js that only claims to be old.
import {expect} from 'chai';

import {cachedCondaPackage} from '../support/cached-folder.ts';
import {Project} from '../support/project.ts';
import {rejectionOf} from '../support/rejection.ts';
import {LOAD_ENTRIES} from './support/entries.ts';

describe('the installed package on an old Node.js', function () {
  this.timeout(300_000);

  let project: Project;

  before(async () => {
    project = await Project.create();
    await project.write({'load.cjs': LOAD_ENTRIES});
  });

  after(() => project[Symbol.asyncDispose]());

  for (const major of [22, 24]) {
    it(`asks for version 26 in each entry and in the command line, on version ${major}`, async () => {
      const node = `${await cachedCondaPackage(`nodejs/${major}`, `nodejs=${major}`)}/bin/node`;
      const version = await project.run(node, ['--print', 'process.versions.node']);
      const message = `holdfast needs Node.js 26 or later, but this is Node.js ${version}`;

      const failure = await rejectionOf(project.run(node, ['node_modules/.bin/holdfast', 'list']));

      expect(await project.run(node, ['load.cjs'])).to.equal(message);
      expect(failure).to.nested.include({'cause.code': 69, 'cause.stderr': `${message}\n`});
    });
  }
});
