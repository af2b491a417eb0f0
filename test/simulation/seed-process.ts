import { type ChildProcess, fork } from 'node:child_process';
import { describeFailure, type SeedRun } from './replay.js';

/** Runs one seed at a time in a child process, so that a crash or an endless loop fails only that seed. */
export class SeedProcess {
  #child: ChildProcess | undefined;

  /** `timeout_ms`: of one seed. The slowest take half a minute of CPU time. */
  constructor(
    private readonly program = new URL('./seed-worker.js', import.meta.url),
    private readonly timeout_ms = 600_000,
  ) {}

  /** Returns the failure with its replay command, or undefined if the seed passes. */
  async run(run: SeedRun): Promise<string | undefined> {
    if (!this.#child?.connected) this.#child = fork(this.program, { execArgv: [] });
    const child = this.#child;
    const failure = await new Promise<string | undefined>((resolve) => {
      const fail = (how: string) => finish({ failure: describeFailure(run, `the simulation ${how}`) });
      const crashed = (code: number | null, signal: string | null) =>
        fail(`crashed (${signal ?? `exit code ${code}`})`);
      const timer = setTimeout(() => fail(`did not end within ${this.timeout_ms} ms`), this.timeout_ms);
      const finish = (response: { failure?: string }) => {
        clearTimeout(timer);
        child.off('message', finish).off('exit', crashed);
        resolve(response.failure);
      };
      child.on('message', finish).on('exit', crashed);
      child.send(run, () => {}); // it fails only if the child has exited
    });
    if (failure !== undefined) this.close(); // what a failed seed leaves running must not fail the next
    return failure;
  }

  close(): void {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }
}
