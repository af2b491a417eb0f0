import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import Docker from 'dockerode';
import * as fc from 'fast-check';
import { tryRun } from '../../src/lab/run.js';
import { readTar } from '../../src/model/encoding/read-tar.js';
import { packageRoot } from '../../src/model/package-root.js';
import { sha256Hex } from '../../src/model/sha256.js';
import { type GeneratedProject, generatedProjects, writeProject } from '../helpers/builds/generated-projects.js';
import { formCluster } from '../helpers/lab.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { firstSeed } from '../helpers/seeds.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const count = 200;
const knownRules = [
  '**.env\n**.pem\n',
  '**/.dockerignore\n**/Dockerfile*\n',
  'Dockerfile\n',
  '*\n!**/*.pem\n!a/b/c\n',
  'a\n!a/b/x.env\na\n',
  Array.from({ length: 500 }, (_, at) => `unused${at}\n`).join(''),
];

describe('an image that Shoal builds has the files of the one that Docker builds', function () {
  this.timeout(900_000);
  const lab = useSharedLab(1);
  const buildx = useProgram('docker-buildx');
  const folder = mkdtempSync(join(tmpdir(), 'shoal-ignore-'));
  const known: Omit<GeneratedProject, 'rules'> = {
    extras: [],
    sources: ['.'],
    args: { FROM: '.', TO: 'to' },
    target: 'first',
  };
  const projects: GeneratedProject[] = knownRules.map((rules) => ({ ...known, rules }));

  before(async () => {
    await formCluster(lab(), 1);
    projects.push(...(await fc.sample(generatedProjects, { seed: firstSeed, numRuns: count })));
    mkdirSync(join(folder, 'client/cli-plugins'), { recursive: true });
    symlinkSync(join(buildx, 'bin/docker-buildx'), join(folder, 'client/cli-plugins/docker-buildx'));
    for (const [index, project] of projects.entries()) writeProject(join(folder, `case${index}`), project);
    writeFileSync(join(folder, 'case0/large'), randomBytes(5_000_000));
    writeFileSync(join(folder, 'case0/empty'), '');
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  async function filesOf(Image: string): Promise<string[]> {
    const container = await new Docker({ socketPath: lab().hosts[0]!.apiSocket }).createContainer({
      Image,
      Cmd: ['x'],
    });
    const files: string[] = [];
    await readTar(
      (await container.getArchive({ path: '/context' })) as Readable,
      async ({ name, type, mode, linkname }, content) => {
        const digest = sha256Hex(await buffer(content));
        files.push(`${name} ${type} ${mode} ${linkname} ${digest}`);
      },
    );
    await container.remove();
    return files.sort();
  }

  it(`for ${count} generated projects, and fails where that fails`, async () => {
    const host = `unix://${lab().hosts[0]!.apiSocket}`;
    const env = { DOCKER_CONFIG: join(folder, 'client'), DOCKER_HOST: host, SHOAL_HOST: host, XDG_CACHE_HOME: folder };
    let built = 0;
    for (const [index, project] of projects.entries()) {
      const [{ args, target }, context, file] = [project, join(folder, `case${index}`), join(folder, 'compose.yml')];
      const flags = [
        ...Object.entries(args).map(([name, value]) => `--build-arg=${name}=${value}`),
        `--target=${target}`,
      ];
      // Without the cache, which would give the second build the image of the first.
      const theirs = await tryRun('docker', ['buildx', 'build', '-q', '--no-cache', '-t', 'judge', ...flags, context], {
        env,
      });
      writeFileSync(
        file,
        JSON.stringify({
          services: { web: { build: { context, args, target, no_cache: true }, deploy: { replicas: 0 } } },
        }),
      );
      const ours = await tryRun(join(packageRoot(), 'bin/shoal'), ['stack', 'deploy', '-d', '-c', file, 'shop'], {
        env,
      });
      const resultOf = async ({ code }: { code: number }, image: string) => ({
        project,
        files: code === 0 ? await filesOf(image) : 'fails',
      });
      assert.deepEqual(
        await resultOf(ours, 'shop-web'),
        await resultOf(theirs, 'judge'),
        ours.code === 0 ? undefined : `${JSON.stringify(project)}\n${ours.stderr}`,
      );
      if (ours.code === 0) built++;
    }
    assert.ok(built > count / 2, `only ${built} projects can be built`);
  });
});
