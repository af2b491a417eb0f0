import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { tryRun } from '../../../src/lab/run.js';
import { eventually } from '../eventually.js';

export const dataFolder = '/var/lib/postgresql';
const password = 'numbered';

export const serverURL = (address: string, timeout_s = 3) =>
  `postgresql://postgres:${password}@${address}?connect_timeout=${timeout_s}&sslmode=disable&gssencmode=disable`;

/**
 * Starts PostgreSQL with a lock on its volume, which its processes inherit and the kernel frees when the last has ended. PostgreSQL's own
 * lock does not work between containers. Each container notes in the volume whether it got the lock at once.
 */
export const lockingServer = [
  `exec 9>>${dataFolder}/lock`,
  `{ flock -n 9 && echo only || echo second; } >>${dataFolder}/starts`,
  'flock 9',
  `echo ${password} >/tmp/given`,
  'POSTGRES_PASSWORD_FILE=/tmp/given exec /entrypoint.sh',
].join('; ');

/** A client outside the cluster that inserts one numbered row after the other, and remembers those that the server has confirmed. */
export class NumberedRows {
  readonly confirmed: number[] = [];
  /** By number: which server has confirmed it, and when it had committed, in milliseconds since 1970. */
  readonly commits = new Map<number, { server: string; at_ms: number }>();
  #attempts = 0;
  #isStopped = false;
  #writing: Promise<void> | undefined;

  /** `programs`: the folder of PostgreSQL. With `host` the client runs there, and writes into a table of its own. */
  constructor(
    private readonly lab: Lab,
    private readonly programs: string,
    private readonly address: string,
    private readonly host?: Host,
  ) {}

  start(): void {
    this.#writing ??= this.#write();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#writing;
  }

  /** Waits until a row is confirmed that is sent from now on. */
  async awaitRow(): Promise<void> {
    const sent = this.#attempts;
    await eventually(async () => ((this.confirmed.at(-1) ?? 0) > sent ? undefined : 'no row is confirmed'));
  }

  async lostRows(): Promise<number[]> {
    const confirmed = [...this.confirmed];
    const stored = new Set((await this.#read(`select number from ${this.#table}`)).map(Number));
    return confirmed.filter((number) => !stored.has(number));
  }

  /** For each container that has started on the volume: whether it was the `only` one, or a `second`. */
  starts(): Promise<string[]> {
    return this.#read(`select pg_read_file('${dataFolder}/starts')`);
  }

  get #table(): string {
    return this.host ? `rows_of_${this.host.name}` : 'rows';
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const number = ++this.#attempts;
      // An empty database takes rows as well, so that it shows as lost rows.
      const sql = `begin; create table if not exists ${this.#table} (number int); insert into ${this.#table} values (${number}); commit;
        select pg_postmaster_start_time(), extract(epoch from clock_timestamp())`;
      const { code, stdout } = await this.#run(sql);
      if (code === 0) {
        const [server = '', at_s] = stdout.trim().split('\n').at(-1)!.split('|');
        this.confirmed.push(number);
        this.commits.set(number, { server, at_ms: Number(at_s) * 1000 });
      }
      await sleep(100);
    }
  }

  async #read(sql: string): Promise<string[]> {
    let lines: string[] | undefined;
    await eventually(async () => {
      const { code, stdout, stderr } = await this.#run(sql);
      if (code !== 0) return stderr;
      lines = stdout.split('\n').filter((line) => line !== '');
      return undefined;
    });
    assert.ok(lines);
    return lines;
  }

  #run(sql: string) {
    const psql = ['timeout', '10', join(this.programs, 'bin/psql'), '-XAtc', sql, serverURL(this.address)];
    if (this.host) return this.host.exec(psql);
    const [program = '', ...args] = [...this.lab.clientPrefix(), ...psql];
    return tryRun(program, args);
  }
}
