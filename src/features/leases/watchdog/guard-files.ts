import { chmodSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { dirname, join } from 'node:path';
import { tryReadFile } from '../../../model/optional-file.js';
import type { Guard } from './watchdog.js';

// Daemon and watchdog share a directory on a tmpfs, so that each can be replaced without the other, and a reboot empties it. They may be of different
// versions.
//
//   TASK.guard   CONTAINER DEADLINE
//   TASK.permit  empty; its container mounts it. Once another task reuses that container, a link to that one's permit
//   watchdog     PID TIME, written at each look

/** Since the machine has booted. Unlike the clock of timers it counts the time in which the machine was suspended. */
export const bootTime_ms = (): number => Math.round(uptime() * 1000);

const suffix = '.guard';
/** A watchdog that has been silent for longer is replaced. */
const silence_ms_max = 3_000;

export class GuardFiles {
  constructor(readonly directory: string) {}

  /** The tasks that have a guard. */
  tasks(): string[] {
    return readdirSync(this.directory).flatMap((name) => (name.endsWith(suffix) ? name.slice(0, -suffix.length) : []));
  }

  read(taskID: string): Guard | undefined {
    const [containerID, deadline] = this.#read(taskID + suffix);
    return containerID ? { containerID, deadline_ms: Number(deadline) || 0 } : undefined;
  }

  write(taskID: string, { containerID, deadline_ms }: Guard): void {
    this.#write(taskID + suffix, `${containerID} ${deadline_ms}`);
  }

  remove(taskID: string): void {
    rmSync(join(this.directory, taskID + suffix), { force: true });
  }

  /** Engines with user namespaces mount permits as another user. */
  createDirectory(): void {
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    for (const path of [dirname(this.directory), this.directory]) chmodSync(path, statSync(path).mode | 0o011);
  }

  /** Returns its path. */
  writePermit(taskID: string, creatorID = taskID): string {
    this.createDirectory();
    const path = join(this.directory, `${taskID}.permit`);
    writeFileSync(path, '');
    if (creatorID === taskID) return path;
    this.removePermit(creatorID);
    symlinkSync(path, join(this.directory, `${creatorID}.permit`));
    return path;
  }

  removePermit(taskID: string): void {
    rmSync(join(this.directory, `${taskID}.permit`), { force: true });
  }

  /** The process id of the watchdog, if one is at work. */
  get watcher(): number | undefined {
    const [pid = 0, time_ms = 0] = this.#read('watchdog').map(Number);
    const isAlive = pid > 0 && /\) [^ZX] /.test(tryReadFile(`/proc/${pid}/stat`) ?? '');
    return isAlive && bootTime_ms() - time_ms < silence_ms_max ? pid : undefined;
  }

  recordWatching(): void {
    this.#write('watchdog', `${process.pid} ${bootTime_ms()}`);
  }

  resign(): void {
    rmSync(join(this.directory, 'watchdog'), { force: true });
  }

  #read(name: string): string[] {
    return tryReadFile(join(this.directory, name))?.split(' ') ?? [];
  }

  #write(name: string, text: string): void {
    const draft = join(this.directory, `${process.pid}.new`);
    writeFileSync(draft, text);
    renameSync(draft, join(this.directory, name));
  }
}
