import {expect} from 'chai';
import {execFile} from 'node:child_process';
import {readFile} from 'node:fs/promises';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

/** Resolves to how many bytes of package.json are not published, because `prepack` deletes them. */
async function unpublishedBytes(): Promise<number> {
  const text = await readFile(`${ROOT}package.json`, 'utf8');
  const manifest = JSON.parse(text) as {scripts: {prepack: string}};
  const deleted = /npm pkg delete (.*)$/.exec(manifest.scripts.prepack)?.[1]?.split(' ') ?? [];
  const kept = Object.entries(manifest).filter(([field]) => !deleted.includes(field));
  return text.length - `${JSON.stringify(Object.fromEntries(kept), undefined, 2)}\n`.length;
}

describe('the package', () => {
  let packed: {unpackedSize: number; entryCount: number; files: {path: string}[]};

  before(async () => {
    const args = ['pack', '--dry-run', '--json', '--ignore-scripts'];
    const {stdout} = await promisify(execFile)('npm', args, {cwd: ROOT});
    // npm 12 prints an object, and older versions print an array.
    [packed] = Object.values(JSON.parse(stdout) as object) as [typeof packed];
  });

  it('has its licence and the notices of what it bundles', () => {
    expect(packed.files.map(({path}) => path)).to.include.members(['LICENSE', 'dist/licences.txt']);
  });

  it('has less than 1 MB and 60 files', async () => {
    expect(packed.unpackedSize - (await unpublishedBytes())).to.be.below(1_000_000);
    expect(packed.entryCount).to.be.below(60);
  });

  it('installs no other packages', async () => {
    const manifest = JSON.parse(await readFile(`${ROOT}package.json`, 'utf8')) as object;

    expect(manifest).to.not.have.any.keys('dependencies', 'optionalDependencies');
  });
});
