import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fetchNpmFiles } from '../../../src/cli/packaging/runtime.js';
import { tryRun } from '../../../src/lab/run.js';
import { messageOf } from '../../../src/model/errors.js';
import { packageRoot } from '../../../src/model/package-root.js';

/** A released version, and the feature level of the clusters that it makes. */
export interface Release {
  version: string;
  commit: string;
  featureLevel: number;
}

/** Every release, the oldest first. A new one is added when it is out. */
export const releases: readonly [Release, ...Release[]] = [
  { version: '0.1.0', commit: '05822bd98f6ff51202a0dc4a1ffb48a7bd733ff5', featureLevel: 2 },
  { version: '0.2.0', commit: '50c4fc6545df8167a14508685cb9b4c54a89e4b2', featureLevel: 3 },
  { version: '0.3.0', commit: '0df4d72a9f5c5525e1ea18cf0641f5f08c413707', featureLevel: 4 },
  { version: '0.4.0', commit: '75ab884e0f5eef81d37b75d31a2c99dfcf2bd731', featureLevel: 5 },
  { version: '0.5.0', commit: '7e8787b9daf882669756737dbd5342fe07896677', featureLevel: 6 },
];

/** The only release from which a running cluster can be upgraded. */
export const previousRelease: Release = releases.at(-1)!;

/** The Node.js in the packages of a release, on which labs run its daemons. */
const nodeOf = ({ featureLevel }: Release) =>
  featureLevel < 6
    ? {
        version: '24.23.0',
        x64: 'sha512-BNunewhA+DHFQc/rmP+ZPwut5kK7Pqq+z7j/TOA9jaWQSC6IKsI0UTlHQ7IQd6pPPaV0yM7GktjlU+SQ2R3dLg==',
        arm64: 'sha512-euCt+PpVaiZapyRTTZ7ehk/ZXW87OXFwa+Of9vUYGZd2gln5Pk2mm71ZSAi3kSEvXcHS2LA7GlwVhe4Z8k4VPA==',
      }
    : {
        version: '26.15.1',
        x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
        arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
      };

/** Releases are built once for all tests of the machine. */
const cacheDirectory = '/var/cache/shoal/releases';

const folderOf = (release: Release) =>
  join(cacheDirectory, `${release.version}-${release.commit.slice(0, 12)}-node${nodeOf(release).version}`);

/** Builds the release before the tests of a `describe`. Returns its folder. */
export function useRelease(release: Release): string {
  before(async function () {
    this.timeout(900_000); // only the first time
    await installRelease(release);
  });
  return folderOf(release);
}

/** Builds the release from this repository's history unless it is in the cache. Resolves with its folder; throws with what is missing. */
export async function installRelease(release: Release): Promise<string> {
  const { version, commit } = release;
  const target = folderOf(release);
  if (existsSync(target)) return target;
  const work = `${target}.${process.pid}`; // another process may build the same release
  try {
    mkdirSync(work, { recursive: true });
    await extract(commit, work);
    await step(
      work,
      'its packages cannot be installed; is the npm registry there?',
      'npm',
      'ci',
      '--ignore-scripts', // `prepare` would build it a second time
      '--no-fund',
      '--no-audit',
    );
    const releasedNode = nodeOf(release);
    const pinned = { version: releasedNode.version, integrity: releasedNode[process.arch as 'x64' | 'arm64'] };
    const [node] = await fetchNpmFiles(`node-linux-${process.arch}`, pinned, ['bin/node']);
    writeFileSync(join(work, 'node_modules/.bin/node'), node!, { mode: 0o755 });
    await step(work, 'it cannot be built', 'npm', 'run', 'build');
    try {
      renameSync(work, target);
    } catch (error) {
      if (!existsSync(target)) throw error;
    }
    return target;
  } catch (error) {
    throw new Error(`no build of shoal ${version} (commit ${commit}) in ${cacheDirectory}: ${messageOf(error)}`);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function extract(commit: string, directory: string): Promise<void> {
  const root = packageRoot();
  const { code, stderr } = await tryRun('git', ['-C', root, 'cat-file', '-e', `${commit}^{commit}`]);
  if (code !== 0) {
    throw new Error(
      `the history of ${root} does not have the commit; a shallow clone gets it by: git fetch --unshallow\n${stderr.trim()}`,
    );
  }
  const archive = join(directory, 'source.tar');
  await step(root, 'git cannot export it', 'git', 'archive', '--output', archive, commit);
  await step(directory, 'tar cannot unpack it', 'tar', '-xf', archive);
  rmSync(archive);
}

async function step(cwd: string, problem: string, program: string, ...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await tryRun(program, args, { cwd });
  if (code === 0) return;
  const output = `${stdout}\n${stderr}`.trim().split('\n').slice(-10).join('\n');
  throw new Error(`${problem}\n${program} ${args.join(' ')}: exit ${code}\n${output}`);
}
