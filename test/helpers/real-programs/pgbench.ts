import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '../../../src/lab/lab.js';
import { run } from '../../../src/lab/run.js';
import { serverURL } from './numbered-rows.js';

/** Every transaction adds one amount to an account, a teller, a branch and the history. */
export const sumsQuery = `select (select sum(abalance) from pgbench_accounts), (select sum(tbalance) from pgbench_tellers),
  (select sum(bbalance) from pgbench_branches), (select sum(delta) from pgbench_history)`;

/** pgbench outside the cluster. It connects again as soon as the server is back. */
export class Pgbench {
  #stopping = new AbortController();
  #running: Promise<void> | undefined;

  /** `programs`: the folder of PostgreSQL. */
  constructor(
    private readonly lab: Lab,
    private readonly programs: string,
    private readonly address: string,
  ) {}

  /** About 16 MB for each step of `scale`. */
  async fill(scale: number): Promise<void> {
    await run(...this.#command('pgbench', '--initialize', '--init-steps=dtGvp', `--scale=${scale}`));
  }

  /** `rate`: transactions a second. */
  start(rate: number): void {
    this.#stopping = new AbortController();
    this.#running = this.#keepRunning(rate, this.#stopping.signal);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  /** Of accounts, tellers, branches and history: all the same in a sound database. */
  async sums(): Promise<string[]> {
    return (await this.ask(sumsQuery)).split('|');
  }

  async ask(sql: string): Promise<string> {
    return (await run(...this.#command('psql', '-XAtc', sql))).trim();
  }

  async #keepRunning(rate: number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const command = this.#command('pgbench', '--no-vacuum', '--client=2', '--time=3600', `--rate=${rate}`);
      await once(spawn(...command, { stdio: 'ignore', signal }), 'close').catch(() => {});
      await sleep(50);
    }
  }

  #command(name: string, ...args: string[]): [string, string[]] {
    const [program = '', ...rest] = [...this.lab.clientPrefix(), join(this.programs, 'bin', name), ...args];
    // The load connects again by itself. All else must outlast a pause of the server for a copy.
    return [program, [...rest, serverURL(this.address, args.includes('--no-vacuum') ? undefined : 60)]];
  }
}
