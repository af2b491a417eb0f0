import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Logger } from 'winston';
import type { Clock } from '../../../../model/async/clock.js';
import { messageOf } from '../../../../model/errors.js';
import { resumeContainer } from './engine-pauses.js';

const retry_ms = 1_000;

/**
 * Tells the containers that Shoal may have paused from those that a user has: each has an empty file, whose path is `prefix` and its id. They are on a
 * tmpfs, which outlives the daemon and its container, and which a reboot empties. Without one, nothing is recorded.
 */
export class PauseRecords {
  constructor(readonly prefix: string | undefined) {}

  list(): string[] {
    if (this.prefix === undefined || !existsSync(dirname(this.prefix))) return [];
    const start = basename(this.prefix);
    return readdirSync(dirname(this.prefix)).flatMap((name) =>
      name.startsWith(start) ? name.slice(start.length) : [],
    );
  }

  add(id: string): void {
    if (this.prefix !== undefined) writeFileSync(this.prefix + id, '');
  }

  remove(id: string): void {
    if (this.prefix !== undefined) rmSync(this.prefix + id, { force: true });
  }
}

export interface PauseSurroundings {
  records: PauseRecords;
  socketPath(): string;
  clock: Clock;
  log: Logger;
}

/** Resumes containers whose pause has lost its program. It asks until the engine answers, and never rejects. */
export async function resumeAbandoned(ids: readonly string[], surroundings: PauseSurroundings): Promise<void> {
  const { records, socketPath, clock, log } = surroundings;
  const resume = async (id: string) => {
    log.warn('resuming a container that was left paused for a copy of its volumes', { container: id });
    while (!(await resumeContainer(socketPath(), id))) await new Promise<void>((end) => clock.after(retry_ms, end));
    records.remove(id);
  };
  const warn = (error: unknown) => log.warn('could not resume a paused container', { reason: messageOf(error) });
  await Promise.all(ids.map((id) => resume(id).catch(warn)));
}
