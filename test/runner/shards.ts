import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';
import { type Directory, directories, jobs, labJobs, type Needs } from './directories.js';

/** One run of mocha. */
export interface Shard {
  name: string;
  /** Below test/, without `.test.ts`: `unit/docs`. */
  files: readonly string[];
  env?: Readonly<Record<string, string>>;
  /** On the Node.js that the packages ship. Otherwise on the machine's. */
  usesShippedNode?: boolean;
}

export const testFiles = (): string[] =>
  readdirSync(join(packageRoot(), 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => path.slice(0, -'.test.ts'.length))
    .sort();

export const directoryOf = (file: string) => file.split('/')[0] as Directory;

const readJSON = (name: string) => JSON.parse(readFileSync(join(packageRoot(), 'test/runner', name), 'utf8'));

/** Files that run one tier later than their directory: in `npm test` instead of `npm run check`, or in the gate instead of `npm test`. */
export const slowFiles: readonly string[] = readJSON('slow-files.json');

/** The slowest of those in `system/`, which run only in the gate. */
const gateFiles: readonly string[] = readJSON('gate-files.json');

/** The seconds that slow files take in `test:full` on two cores, as it prints them. They only order and distribute the files. */
export const durations_s: Readonly<Record<string, number>> = readJSON('durations.json');
const duration_s = (file: string) =>
  durations_s[file] ?? (needsOf([file]).root ? 10 : slowFiles.includes(file) ? 5 : 1);
const total_s = (files: readonly string[]) => files.reduce((sum, file) => sum + duration_s(file), 0);

/** The slowest first, so that jobs and shards end at about the same time. */
const ordered = testFiles().sort((a, b) => duration_s(b) - duration_s(a));
const filesIn = (...names: Directory[]) => ordered.filter((file) => names.includes(directoryOf(file)));

function shortShard(...names: Directory[]): Shard {
  return { name: names.join(', '), files: filesIn(...names).filter((file) => !file.endsWith('.full')) };
}

function withoutSlowFiles(shard: Shard, ...names: Directory[]): Shard {
  const isLeftOut = (file: string) =>
    gateFiles.includes(file) || (names.includes(directoryOf(file)) && slowFiles.includes(file));
  return { ...shard, files: shard.files.filter((file) => !isLeftOut(file)) };
}

/** Leaves a fifth of a shard's ten minutes for noise. */
const shard_s_max = 480;

/** The same shards on every machine, so that a name repeats the same files. */
function fullShards(directory: Directory): Shard[] {
  const all = filesIn(directory);
  const jobsOnTwoCores = needsOf(all).alone ? 1 : 2;
  const count = Math.ceil(total_s(all) / jobsOnTwoCores / shard_s_max);
  const parts = Array.from({ length: count }, (): string[] => []);
  for (const file of all) parts.reduce((a, b) => (total_s(b) < total_s(a) ? b : a)).push(file);
  return parts.map((files, index) => ({
    name: count === 1 ? directory : `${directory}-${index + 1}`,
    files,
    env: { TEST_SCALE: process.env.TEST_SCALE || (directory === 'simulation' ? '10' : '2') },
    usesShippedNode: directory !== 'package', // which installs by npm
  }));
}

/** What depends most on the engine. The other shards use the machine's own, 20.10 on Debian 12: that is repeated only for the reference page. */
function engineShards(): Shard[] {
  const isRecorded = Boolean(process.env.SHOAL_ENGINE_RESULTS);
  const files = [
    'integration/networks',
    'integration/worker.full',
    'integration/docker-client',
    'real-programs/builds-and-registries',
    'integration/docker-engine',
    ...(isRecorded ? ['integration/mesh'] : []),
  ];
  return [...(isRecorded ? ['20.10'] : []), '26.1', '28.5+', '29'].map((engine) => ({
    name: `engine-${engine}`,
    files,
    env: { SHOAL_LAB_ENGINE: engine },
  }));
}

const core = [shortShard('unit', 'system', 'simulation'), shortShard('integration')];
const features = [shortShard('extended', 'real-programs', 'package'), shortShard('failure-detection', 'heavy-load')];

export const suites = {
  check: [withoutSlowFiles(shortShard('unit', 'system'), 'unit', 'system')],
  test: core.map((shard) => withoutSlowFiles(shard, 'simulation', 'integration')),
  gate: [...core, ...features].map((shard) => ({ ...shard, usesShippedNode: true })),
  full: [...(Object.keys(directories) as Directory[]).flatMap(fullShards), ...engineShards()],
} satisfies Record<string, Shard[]>;

/** The shards of a suite with these names; `extended` stands for `extended-1`, `extended-2` and so on. */
export function shardsNamed(names: readonly string[], suite: readonly Shard[] = suites.full): Shard[] {
  const shards = names.flatMap((wanted) => {
    const found = suite.filter(({ name }) => name === wanted || name.replace(/-[\d.+]+$/, '') === wanted);
    if (found.length > 0) return found;
    throw new Error(`there is no shard "${wanted}"; the shards are ${suite.map(({ name }) => name).join(', ')}`);
  });
  return [...new Set(shards)];
}

/** What the directories of the files need together. */
export function needsOf(files: readonly string[]) {
  const needs = files.map((file): Needs => directories[directoryOf(file)]);
  const alone = needs.some((one) => one.alone);
  const root = needs.some(({ packages }) => packages !== undefined);
  return {
    alone,
    root,
    jobs: alone ? 1 : root ? labJobs : jobs,
    packages: [...new Set(needs.flatMap(({ packages }) => packages ?? []))],
    micromamba: needs.some(({ micromamba }) => micromamba),
  };
}
