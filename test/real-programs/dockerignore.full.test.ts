import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import Docker from 'dockerode';
import * as fc from 'fast-check';
import { run } from '../../src/lab/run.js';
import { readTar } from '../../src/model/encoding/read-tar.js';
import { packageRoot } from '../../src/model/package-root.js';
import { sha256Hex } from '../../src/model/sha256.js';
import { ignoreFiles, writeIgnoreCase } from '../helpers/builds/ignore-cases.js';
import { formCluster } from '../helpers/lab.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { firstSeed, scaled } from '../helpers/seeds.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const knownCases = [
  '**.env\n**.pem\n',
  '**/.dockerignore\n**/Dockerfile*\n',
  'Dockerfile\n',
  '*\n!**/*.pem\n!a/b/c\n',
  'a\n!a/b/x.env\na\n',
];

describe('an image that Shoal builds has the files of the one that Docker builds', function () {
  this.timeout(900_000);
  const lab = useSharedLab(1);
  const buildx = useProgram('docker-buildx');
  const folder = mkdtempSync(join(tmpdir(), 'shoal-ignore-'));
  const cases = [...knownCases];

  before(async () => {
    await formCluster(lab(), 1);
    cases.push(...(await fc.sample(ignoreFiles, { seed: firstSeed, numRuns: scaled(6) })));
    mkdirSync(join(folder, 'client/cli-plugins'), { recursive: true });
    symlinkSync(join(buildx, 'bin/docker-buildx'), join(folder, 'client/cli-plugins/docker-buildx'));
    for (const [index, rules] of cases.entries()) writeIgnoreCase(join(folder, `case${index}`), rules);
    writeFileSync(join(folder, 'case0/large'), randomBytes(5_000_000));
    writeFileSync(join(folder, 'case0/empty'), '');
    chmodSync(join(folder, 'case0/large'), 0o4750);
    symlinkSync('a/c', join(folder, 'case0/link'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  /** The classic builder needs a line in .dockerignore for an ignored Dockerfile, so that file is compared only by its name. */
  async function filesOf(Image: string): Promise<string[]> {
    const container = await new Docker({ socketPath: lab().hosts[0]!.apiSocket }).createContainer({
      Image,
      Cmd: ['x'],
    });
    const files: string[] = [];
    await readTar(
      (await container.getArchive({ path: '/context' })) as Readable,
      async ({ name, mode, linkname }, content) => {
        const digest = sha256Hex(await buffer(content));
        files.push(`${name} ${mode} ${linkname} ${name.endsWith('.dockerignore') ? '' : digest}`);
      },
    );
    await container.remove();
    return files.sort();
  }

  for (const [builder, DOCKER_BUILDKIT] of Object.entries({ buildkit: '1', classic: '0' }))
    it(`whatever .dockerignore says, with the builder ${builder}`, async () => {
      const host = `unix://${lab().hosts[0]!.apiSocket}`;
      const env = { DOCKER_CONFIG: join(folder, 'client'), DOCKER_HOST: host, SHOAL_HOST: host, DOCKER_BUILDKIT };
      const services = cases.map((_, index) => [`case${index}`, { build: `case${index}`, deploy: { replicas: 0 } }]);
      const file = join(folder, 'compose.yml');
      writeFileSync(file, JSON.stringify({ services: Object.fromEntries(services) }));
      await run(join(packageRoot(), 'bin/shoal'), ['stack', 'deploy', '-d', '-c', file, builder], { env });
      for (const [index, rules] of cases.entries()) {
        await run('docker', ['build', '-q', '-t', 'judge', join(folder, `case${index}`)], { env });
        const [ours, theirs] = [await filesOf(`${builder}-case${index}`), await filesOf('judge')];
        assert.deepEqual({ rules, files: ours }, { rules, files: theirs });
      }
    });
});
