import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/model/errors.js';
import { directories } from './directories.js';
import { fileTimesOf, secondsColumn, type TestResult, totalsOf } from './results.js';
import { runShard } from './run-shard.js';
import { directoryOf, needsOf, type Shard, shardsNamed, suites, testFiles } from './shards.js';

const usage = `npm run check                     lint, types, docs, and the fast tests that need nothing installed
npm test                          also the slow ones, short simulations and, as root, the main paths on real engines
npm test -- --gate [SHARD...]     also slower paths, the upgrade from the latest release, and features with real programs
npm run test:full [-- SHARD...]   all tests, or these shards, with a fresh seed

--list        print the shards and their files, and run nothing
--matrix      print the shards as JSON for a workflow's matrix, and run nothing
TEST_SEED     the seed of all randomised tests (default 1; fresh in test:full)
TEST_SCALE    multiplies the numbers of seeds and generated cases; from 2 on, rare and slow cases run too`;

const succeeds = (program: string, ...args: string[]) => spawnSync(program, args, { stdio: 'inherit' }).status === 0;
const isRoot = process.getuid?.() === 0;

/** Random, but its remainder by any number up to 16 advances daily: that chooses the share of mutants. */
const freshSeed = () => randomInt(1, 1000) * 720_720 + Math.floor(Date.now() / 86_400_000);

/** Installs what the shards need, or throws with what is missing. */
function provideFor(shards: readonly Shard[]): void {
  const { root, packages, micromamba } = needsOf(shards.flatMap(({ files }) => files));
  if (!root) return;
  if (!isRoot) {
    const others = suites.full.filter(({ files }) => !needsOf(files).root).map(({ name }) => name);
    throw new Error(
      `tests on real engines need root. Without it, run npm test, or npm run test:full -- ${others.join(' ')}`,
    );
  }
  if (micromamba && spawnSync('micromamba', ['--version']).status !== 0)
    throw new Error('programs from conda-forge need micromamba on the PATH: https://mamba.readthedocs.io');
  if (!succeeds('bash', 'scripts/require-packages', ...packages)) throw new Error('Debian packages are missing');
}

/** The end of a long output is read first, and may be all that is kept: it repeats all that matters. */
function runAll(shards: readonly Shard[], notes: readonly string[], repeatCommand?: string): void {
  const all: TestResult[] = [];
  const summary: string[] = [];
  const hasUnitTests = shards.some(({ files }) => files.some((file) => directoryOf(file) === 'unit'));
  if (hasUnitTests && !succeeds('npm', 'run', '--silent', 'lint'))
    all.push({ state: 'failed', text: 'lint: `npm run lint` shows why, and `npm run format` fixes most' });
  for (const shard of shards) {
    console.log(`\n== ${shard.name}`);
    const start = performance.now();
    const results = runShard(shard);
    all.push(...results);
    const line = `${secondsColumn(performance.now() - start)}  ${shard.name}: ${totalsOf(results)}`;
    console.log([...fileTimesOf(results), line].join('\n'));
    summary.push(line);
    if (repeatCommand && results.some(({ state }) => state === 'failed'))
      summary.push(`         to repeat it: ${repeatCommand} ${shard.name}`);
  }
  const named = (wanted: TestResult['state']) =>
    all
      .filter(({ state }) => state === wanted)
      .map(({ file, text }) => `${wanted}${file ? ` in ${file}` : ''}: ${text}`);
  console.log(
    ['\n== summary', ...named('skipped'), ...named('failed'), ...summary, ...notes, '', totalsOf(all)].join('\n'),
  );
  if (named('failed').length > 0) process.exitCode = 1;
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    options: {
      gate: { type: 'boolean' },
      list: { type: 'boolean' },
      matrix: { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
    allowPositionals: true,
  });
  if (values.help) return console.log(usage);
  const [command = '', ...names] = positionals;
  if (
    !Object.hasOwn(suites, command) ||
    (names.length > 0 && command !== 'full' && !values.gate) ||
    (values.gate && command !== 'test')
  )
    throw new Error(`unexpected arguments. Usage:\n\n${usage}`);
  await import('../helpers/seeds.js'); // refuses wrong values of the variables
  const stray = testFiles().filter((file) => !Object.hasOwn(directories, directoryOf(file)));
  if (stray.length > 0)
    throw new Error(`${stray.join(', ')}: not in a directory that test/runner/directories.ts lists`);
  const suite = values.gate ? 'gate' : (command as keyof typeof suites);
  const chosen: Shard[] = names.length > 0 ? shardsNamed(names, suites[suite]) : suites[suite];
  if (values.matrix) return console.log(JSON.stringify(chosen.map(({ name }) => ({ suite, shard: name }))));
  if (values.list) return console.log(chosen.map(({ name, files }) => [name, ...files].join('\n  ')).join('\n'));

  const leftOut = suite === 'test' && !isRoot ? chosen.filter(({ files }) => needsOf(files).root) : [];
  const shards = chosen.filter((shard) => !leftOut.includes(shard));
  provideFor(shards);
  const notes = leftOut.map(
    ({ name, files }) =>
      `LEFT OUT: ${files.length} files of test/${name}/, with all tests on real engines and in a browser. They need root: run npm test as root.`,
  );
  if (suite !== 'full') return runAll(shards, notes);
  process.env.TEST_SEED ||= String(freshSeed());
  const { TEST_SEED: seed, TEST_SCALE: scale } = process.env;
  if (scale === '1') throw new Error('TEST_SCALE=1 would leave out the rare cases: test:full needs 2 or more');
  const variables = `TEST_SEED=${seed}${scale ? ` TEST_SCALE=${scale}` : ''}`;
  console.log(variables);
  runAll(shards, [variables], `${variables} npm run test:full --`);
}

await main().catch((error) => {
  console.error(`test: ${messageOf(error)}`);
  process.exitCode = 2;
});
