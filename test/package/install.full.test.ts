import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run, tryRun } from '../../src/lab/run.js';
import { bundledKoffi, packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { packInto } from './npm-files.js';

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
    // npm loses the dependencies of a git URL in a race. A tarball may be from a machine with another processor.
    const lacking = name === 'repository' ? 'node_modules' : bundledKoffi();
    rmSync(join(prefix, 'lib/node_modules/shoal', lacking), { recursive: true, force: true });
    return join(prefix, 'bin', 'shoal');
  };

  let tarball: string;
  before(async () => {
    tarball = await packInto(root);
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
