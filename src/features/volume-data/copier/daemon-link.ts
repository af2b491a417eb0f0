import { readSync, writeSync } from 'node:fs';
import { type CopierReport, type CopierTrouble, reportFrame } from './protocol.js';
import { becomesReady, errnoCodeOf, widenPipe } from './system-calls.js';

const tick_ms = 250;
const ticksForSignOfLife = 4;

/** Standard input has ended, or nobody reads the output. */
export class DaemonGone extends Error {}

/** A failure that the daemon has words for. */
export class CopierRefusal extends Error {
  constructor(readonly trouble: CopierTrouble) {
    super(trouble.is);
  }
}

/**
 * A copier's standard input and output. The programs work synchronously, which is several times faster for small files. So every loop
 * calls `tick`, and what may take long in one call goes through `during`.
 */
export class DaemonLink {
  /** Called a few times a second. */
  onTick = () => {};
  private tickedAt = 0;
  private ticks = 0;

  constructor() {
    widenPipe(0);
    widenPipe(1);
  }

  /** Gives a sign of life if one is due. */
  tick(): void {
    const now = performance.now();
    if (now - this.tickedAt < tick_ms) return;
    this.tickedAt = now;
    if (this.ticks++ % ticksForSignOfLife === 0) this.report({ is: 'alive' });
    this.onTick();
  }

  async during(work: Promise<unknown>): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const ticking = new Promise((_, reject) => {
      timer = setInterval(() => {
        try {
          this.tick();
        } catch (error) {
          reject(error);
        }
      }, tick_ms);
    });
    await Promise.race([work, ticking]).finally(() => clearInterval(timer));
  }

  /** Waits for at least one byte, and says how many it read. */
  read(into: Buffer, at: number): number {
    do this.tick();
    while (!becomesReady(0, 'read', tick_ms));
    let length = 0;
    try {
      length = readSync(0, into, at, into.length - at, null);
    } catch (error) {
      if (errnoCodeOf(error) !== 'ECONNRESET') throw error;
    }
    if (length === 0) throw new DaemonGone();
    return length;
  }

  /** For a time in which the daemon has nothing to say: input can only be its end. */
  rest(duration_ms: number): void {
    if (becomesReady(0, 'read', duration_ms)) throw new DaemonGone();
  }

  write(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      try {
        at += writeSync(1, bytes, at);
      } catch (error) {
        if (errnoCodeOf(error) !== 'EAGAIN') throw new DaemonGone();
        becomesReady(1, 'write', tick_ms);
      }
    }
  }

  report(report: CopierReport): void {
    this.write(reportFrame(report));
  }
}
