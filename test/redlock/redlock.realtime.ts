import {expect} from 'chai';
import {execFile} from 'node:child_process';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import {newName} from '../support/names.js';
import {Nodes} from '../support/nodes.js';

const leaving = fileURLToPath(new URL('workers/leaving.worker.js', import.meta.url));

describe('holdfast/redlock', () => {
  it('lets its process end while a lock is held', async () => {
    await using nodes = await Nodes.start(1);
    const name = newName();

    const {stdout} = await promisify(execFile)(
      process.execPath,
      [leaving, nodes.server(0).url, name],
      {timeout: 8000},
    );

    expect(stdout).to.equal('done\n');
    expect(await nodes.redis(0).pttl(name)).to.be.above(40_000);
  });
});
