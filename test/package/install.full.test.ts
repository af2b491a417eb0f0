import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { run, tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { developmentPackages, expectedFiles } from './npm-files.js';

// Both installations need the package registry. Installing from a clone builds the program first, which takes minutes.
describe('shoal installed by npm on a machine with Node and Docker Engine alone', function () {
  this.timeout(1_200_000);
  const root = mkdtempSync(join(tmpdir(), 'shoal-install-'));
  after(() => rmSync(root, { recursive: true, force: true }));

  /** Into an empty prefix, with an empty cache, from outside the checkout. Returns the command. */
  const install = async (name: string, from: string): Promise<string> => {
    const [prefix, cache] = [join(root, name), join(root, `${name}-cache`)];
    const args = ['install', '--global', '--prefix', prefix, '--cache', cache, from];
    const { code, stderr } = await tryRun('npm', args, { cwd: root });
    assert.equal(code, 0, stderr);
    return join(prefix, 'bin', 'shoal');
  };

  let tarball: string;
  before(async () => {
    // In the checkout, npm would rebuild dist/ while other tests use it. A copy without node_modules/ is packed as it is.
    const copy = join(root, 'checkout');
    const filter = (path: string) => !['.git', 'node_modules'].includes(basename(path));
    cpSync(packageRoot(), copy, { recursive: true, filter });
    const output = await tryRun('npm', ['pack', '--pack-destination', root], { cwd: copy });
    assert.equal(output.code, 0, output.stderr);
    tarball = join(root, readdirSync(root).find((name) => name.endsWith('.tgz'))!);
  });

  it('has the files of the program and no others', async () => {
    const listed = (await run('tar', ['-tzf', tarball])).trim().split('\n');
    assert.deepEqual(listed.map((path) => path.replace('package/', '')).sort(), expectedFiles().sort());
  });

  it('bundles no package that only tests and builds use', async () => {
    const licences = await run('tar', ['-xzOf', tarball, 'package/dist/bundle/third-party-licences.txt']);
    const isBundled = (name: string) => new RegExp(`^${name} \\d\\S+ \\(`, 'm').test(licences);
    assert.ok(isBundled('commander'));
    assert.deepEqual(developmentPackages.filter(isBundled), []);
  });

  const sources: [string, () => string][] = [
    ['tarball', () => tarball],
    ['repository', () => `git+file://${packageRoot()}`],
  ];
  for (const [name, source] of sources) {
    it(`does the main job: ${name}`, async () => {
      const command = await install(name, source());
      const lab = `p${process.pid.toString(36)}`;
      const shoal = (...args: string[]) =>
        run(command, args, { env: { SHOAL_HOST: `unix://${tmpdir()}/shoal-lab-${lab}/node1/shoal.sock` } });
      try {
        await shoal('lab', 'up', '2', '--init', '--name', lab);
        await shoal(
          'service',
          'create',
          '--detach',
          '--name',
          'web',
          '--replicas',
          '2',
          '-p',
          '8080:80',
          'shoal/web:1',
        );
        await shoal('service', 'scale', 'web=3');
        await shoal('service', 'update', '--image', 'shoal/web:2', 'web');
        await eventually(async () => {
          const answers = await shoal('lab', 'get', '--name', lab, '--times', '6', 'http://10.99.0.12:8080/');
          return new Set(answers.match(/v2 \S+/g)).size === 3 ? undefined : answers;
        });
      } finally {
        await tryRun(command, ['lab', 'down', '--name', lab]);
      }
    });
  }
});
