import { setTimeout as sleep } from 'node:timers/promises';
import type { Daemon } from './daemon.js';

/** Several elections. After that the node is not just starting, and requests are told what is wrong. */
const wait_ms_max = 10_000;
const pollInterval_ms = 50;
/** These say how far the daemon has come. */
const statusPath = /^\/(?:_ping|shoal\/(?:daemon|healthz|readyz|metrics))$/;

/** Lets requests wait while the daemon starts: a client must not be told that a manager is none, or has no leader, because it was restarted. */
export class StartupGate {
  #opened: Promise<void> | undefined;
  #open = () => {};

  constructor(private readonly daemon: Pick<Daemon, 'stateRead' | 'manager'>) {
    this.#opened = new Promise((resolve) => {
      this.#open = resolve;
    });
  }

  /** What a request for the path has to wait for. */
  waitFor(path: string): Promise<void> | undefined {
    return statusPath.test(path) ? this.daemon.stateRead : this.#opened;
  }

  /** Opens once the daemon has `started` and its manager, if it has one, can answer. */
  async openAfter(started: Promise<void>, limit_ms = wait_ms_max): Promise<void> {
    const limit = setTimeout(() => this.open(), limit_ms).unref();
    await started;
    while (this.#opened !== undefined && !(await this.#canAnswer())) await sleep(pollInterval_ms);
    clearTimeout(limit);
    this.open();
  }

  open(): void {
    this.#opened = undefined;
    this.#open();
  }

  async #canAnswer(): Promise<boolean> {
    try {
      await this.daemon.manager()?.read();
      return true;
    } catch {
      return false;
    }
  }
}
