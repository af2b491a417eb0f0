import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';
import type { HuntedMutant } from '../simulation/hunts.js';

interface Failure {
  /** The seed or the unit test. */
  by: string;
  message: string;
  /** Runs only what has failed. */
  repeat(): Promise<Failure | undefined>;
}

/** Failures that no check has caused: the mutant uses a name that the source no longer has, or a unit test hangs. */
const accident = /\w is not (defined|a function)|^Timeout of \d+ms exceeded/;

/** Puts one mutant at a time into its own copy of the build, and runs the check that has to find it. */
export class MutantRunner {
  private readonly copy = mkdtempSync(join(tmpdir(), 'shoal-mutants-'));
  private readonly closing = new AbortController();
  /** The seeds and unit tests that are known to pass without a mutant. */
  private readonly passing = new Set<string>();

  /** `timeout_ms`: of one process, which may run all seeds of a hunt on a busy machine. */
  constructor(private readonly timeout_ms = 1_800_000) {
    const root = packageRoot();
    const filter = (path: string) => !path.endsWith('.map');
    for (const part of ['package.json', 'dist/src', 'dist/test'])
      cpSync(join(root, part), join(this.copy, part), { recursive: true, filter });
    for (const part of ['node_modules', 'proto', 'test']) symlinkSync(join(root, part), join(this.copy, part));
  }

  close(): void {
    this.closing.abort();
    rmSync(this.copy, { recursive: true, force: true });
  }

  /** Returns what fails with the mutant and passes without it. Throws if nothing does, or if the program crashes or hangs. */
  async find(mutant: HuntedMutant): Promise<Failure> {
    const { scenario, seeds, seed = 1, unitTest } = mutant;
    const order = new Set([`${seed}`, ...Array.from({ length: seeds }, (_, at) => `${at + 1}`)]);
    const failure = await this.withMutant(mutant, () =>
      unitTest === undefined ? this.runSeeds(scenario, [...order]) : this.runUnitTest(unitTest),
    );
    if (failure === undefined) throw new Error(`the mutant survives ${unitTest ?? `${seeds} seeds of ${scenario}`}`);
    if (accident.test(failure.message)) throw new Error(`${failure.by} fails, but in no check: ${failure.message}`);
    const without = this.passing.has(failure.by) ? undefined : await failure.repeat();
    if (without !== undefined) throw new Error(`${failure.by} fails without the mutant too: ${without.message}`);
    this.passing.add(failure.by);
    return failure;
  }

  async withMutant<T>({ file, find, replace }: HuntedMutant, run: () => Promise<T>): Promise<T> {
    const path = join(this.copy, 'dist', file);
    const original = readFileSync(path, 'utf8');
    const parts = original.split(find);
    if (parts.length !== 2) throw new Error(`${file} has the mutant's text ${parts.length - 1} times, expected once`);
    writeFileSync(path, parts.join(replace));
    try {
      return await run();
    } finally {
      writeFileSync(path, original);
    }
  }

  private async runSeeds(scenario: string, seeds: readonly string[]): Promise<Failure | undefined> {
    const printed = await this.runNode(['dist/test/mutants/first-failure.js', scenario, ...seeds]);
    const failed: { seed: string; message: string } | null = JSON.parse(printed);
    if (failed === null) return undefined;
    const { seed, message } = failed;
    return { by: `${scenario} --seed ${seed}`, message, repeat: () => this.runSeeds(scenario, [seed]) };
  }

  private async runUnitTest(name: string): Promise<Failure | undefined> {
    const printed = await this.runNode([
      'node_modules/mocha/bin/mocha.js',
      ...['--no-config', '--require=dist/test/helpers/mocha-hooks.js', '--timeout=180000', '--reporter=json'],
      ...['--bail', '--exit', '--pass-on-failing-test-suite', join('dist/test', name)],
    ]);
    const [failed]: { err: { message: string } }[] = JSON.parse(printed).failures;
    return failed && { by: name, message: failed.err.message, repeat: () => this.runUnitTest(name) };
  }

  private runNode(args: readonly string[]): Promise<string> {
    const options = {
      cwd: this.copy,
      env: { PATH: process.env.PATH }, // neither TEST_SEED nor TEST_SCALE may change a verdict
      timeout: this.timeout_ms,
      signal: this.closing.signal,
      maxBuffer: 2 ** 26,
    };
    return new Promise((resolve, reject) => {
      execFile(process.execPath, args, options, (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else if (error.killed) reject(new Error(`the program hangs: no verdict after ${this.timeout_ms} ms`));
        else reject(new Error(`the program crashes (${error.signal ?? error.code}): ${stderr}`));
      });
    });
  }
}
