import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { messageOf } from '../../../../model/errors.js';
import { packageRoot } from '../../../../model/package-root.js';
import type { PauseOrder, PauseReport } from './pause-program.js';
import { type PauseSurroundings, resumeAbandoned } from './pause-records.js';

/** The daemon's side of one run of pause-program.ts. */
export class ContainerPause {
  /** Why the containers may run. */
  trouble: string | undefined;
  /** By the clock's monotonic time. */
  beganAt_ms: number | undefined;
  /** Resolves once they are paused, or there is trouble. */
  readonly settled: Promise<void>;
  /** Resolves once none is paused any more. */
  readonly ended: Promise<void>;
  readonly #input: Writable | null;

  constructor(
    readonly containers: readonly string[],
    limit_ms: number,
    surroundings: PauseSurroundings,
  ) {
    const { records, socketPath } = surroundings;
    const order: PauseOrder = { socketPath: socketPath(), prefix: records.prefix, containers, limit_ms };
    const program = join(packageRoot(), 'dist', 'bundle', 'volume-pause.cjs');
    // In a session of its own, which no signal for the daemon's group reaches.
    const child = spawn(process.execPath, ['--v8-pool-size=0', program, JSON.stringify(order)], {
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
      env: {},
      cwd: '/',
    });
    this.#input = child.stdin;
    child.stdin?.on('error', () => {}); // it has ended
    const { promise, resolve: settle } = Promise.withResolvers<void>();
    this.settled = promise;
    const hear = (line: string) => {
      const report: PauseReport = JSON.parse(line);
      if (report.is === 'failed') this.trouble ??= `the engine did not pause a container: ${report.why}`;
      if (report.is === 'expired') this.trouble ??= 'the pause has reached its limit (shoal.volume.max-pause)';
      if (report.is === 'pausing') this.beganAt_ms = surroundings.clock.monotonic();
      else settle();
    };
    // A process that could not be started may have no streams.
    if (child.stdout) createInterface({ input: child.stdout }).on('line', hear);
    child.on('error', (error) => {
      this.trouble ??= `the program that pauses containers did not start: ${messageOf(error)}`;
    });
    this.ended = new Promise<number | null>((resolve) => child.once('close', resolve)).then(async (code) => {
      this.trouble ??= 'the program that pauses containers has exited';
      settle();
      if (code === 0 || child.pid === undefined) return;
      const left = records.prefix === undefined ? containers : records.list();
      await resumeAbandoned(
        containers.filter((id) => left.includes(id)),
        surroundings,
      );
    });
  }

  /** The earliest limit counts. */
  limit(limit_ms: number): void {
    this.#input?.write(`${limit_ms}\n`);
  }

  end(why: string): void {
    this.trouble ??= why;
    this.#input?.end();
  }
}
