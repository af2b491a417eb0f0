import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'winston';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { NodeLimitations } from '../../../model/node/node-limitations.js';
import { packageRoot } from '../../../model/package-root.js';
import type { Container } from '../../../worker/engine/container.js';
import { escapesKill, killContainers, killingProblem } from './container-processes.js';
import { bootTime_ms, GuardFiles } from './guard-files.js';
import type { Guard, Watchdog } from './watchdog.js';

const start_ms_max = 15_000;
const poll_ms = 20;

/** The daemon's side of watchdog-program.ts, which runs only while there are guards. */
export class ProcessWatchdog implements Watchdog {
  readonly #files: GuardFiles | undefined;
  #starting: { child: ChildProcess; until_ms: number } | undefined;

  /** `directory`: on a tmpfs, undefined without one; it is created with the first need. */
  constructor(
    directory: string | undefined,
    private readonly log: Logger,
    private readonly limitations?: NodeLimitations,
  ) {
    this.#files = directory === undefined ? undefined : new GuardFiles(directory);
    this.keepRunning(); // it may have been killed together with the daemon before
  }

  now_ms(): number {
    return bootTime_ms();
  }

  permit(taskID: string, creatorID?: string): string {
    const problem = this.#files === undefined ? 'it has no tmpfs for the watchdog' : killingProblem();
    if (problem !== undefined) throw new ShoalError('failed-precondition', problem);
    return this.#files!.writePermit(taskID, creatorID);
  }

  reaches({ id, pid }: Pick<Container, 'id' | 'pid'>): boolean {
    return !escapesKill(id, pid);
  }

  async start(): Promise<void> {
    const files = this.#files!;
    files.createDirectory();
    const end_ms = bootTime_ms() + start_ms_max;
    this.#spawnIfMissing(files);
    while (files.watcher === undefined) {
      if (bootTime_ms() > end_ms) throw new ShoalError('failed-precondition', 'its watchdog does not start');
      await sleep(poll_ms);
    }
    this.limitations?.set('lease-watchdog-down', undefined);
  }

  keepRunning(): void {
    const files = this.#files;
    if (files !== undefined && existsSync(files.directory) && files.tasks().length > 0) this.#spawnIfMissing(files);
    else this.limitations?.set('lease-watchdog-down', undefined);
  }

  guard(taskID: string, guard: Guard): void {
    const files = this.#files!;
    files.write(taskID, guard);
    this.#spawnIfMissing(files);
  }

  guardOf(taskID: string): Guard | undefined {
    return this.#files?.read(taskID);
  }

  end(taskID: string, containerID: string): boolean {
    this.#files?.removePermit(taskID);
    if (killContainers([containerID])) return false;
    this.#files?.remove(taskID);
    if (this.#starting !== undefined) this.keepRunning();
    return true;
  }

  #spawnIfMissing(files: GuardFiles): void {
    const isRunning = files.watcher !== undefined;
    this.limitations?.set('lease-watchdog-down', isRunning ? undefined : 'the watchdog process does not start');
    if (isRunning) {
      this.#starting = undefined;
      return;
    }
    const { child: last, until_ms = 0 } = this.#starting ?? {};
    if (last?.exitCode === null && last.signalCode === null && bootTime_ms() < until_ms) return;
    const program = join(packageRoot(), 'dist', 'bundle', 'lease-watchdog.js');
    const flags = ['--v8-pool-size=0', '--max-semi-space-size=1'];
    // In a session of its own, which no signal for the daemon's group reaches.
    const options = { detached: true, stdio: 'ignore', env: {}, cwd: '/' } as const;
    const child = spawn(process.execPath, [...flags, program, files.directory], options);
    child.on('error', (error) => this.log.warn('could not start the watchdog of leases', { reason: messageOf(error) }));
    child.unref();
    this.#starting = { child, until_ms: bootTime_ms() + start_ms_max };
  }
}
