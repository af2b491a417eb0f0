import { connect, type Socket } from 'node:net';
import type { Clock } from '../../../model/async/clock.js';

/** A proxy that has not accepted by then gets a rival. It is not given up: it may only be far away. */
const rival_ms = 300;
/** When all have refused: their processes may be starting. */
const nextRound_ms = 250;
const dial_ms_max = 5_000;
/** A proxy that failed, or was overtaken, is the last choice for this long. */
const avoided_ms = 10_000;

function connectToProxy(host: string, port: number): Socket {
  const options = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 };
  return connect({ host, port, ...options }).on('error', () => {}); // 'close' follows
}

/** Connects to one of the nodes that are proxies, in turns. */
export class ProxyDialer {
  addresses: readonly string[] = [];
  #turn = 0;
  readonly #failedAt_ms = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  /** Calls `done` once, later; without a socket if no proxy accepts in time. The returned function gives up without calling it. */
  dial(port: number, done: (socket: Socket | undefined, address: string) => void): () => void {
    const { clock } = this;
    /** Oldest first. */
    const attempts = new Map<string, Socket>();
    let untried = this.#inOrder();
    let cancelNext = () => {};
    const stop = () => {
      cancelNext();
      cancelDeadline();
      for (const socket of attempts.values()) socket.destroy();
    };
    const nextRound = () => {
      untried = this.#inOrder().filter((address) => !attempts.has(address));
      tryNext();
    };
    const tryNext = () => {
      cancelNext();
      const host = untried.shift();
      cancelNext = host === undefined ? clock.after(nextRound_ms, nextRound) : clock.after(rival_ms, tryNext);
      if (host === undefined) return;
      const socket = connectToProxy(host, port);
      attempts.set(host, socket);
      socket.on('error', () => {
        if (attempts.get(host) !== socket) return;
        attempts.delete(host);
        this.avoid(host);
        tryNext();
      });
      socket.once('connect', () => {
        for (const earlier of attempts.keys()) {
          if (earlier === host) break;
          this.avoid(earlier);
        }
        attempts.delete(host);
        stop();
        done(socket, host);
      });
    };
    const cancelDeadline = clock.after(dial_ms_max, () => {
      stop();
      done(undefined, '');
    });
    tryNext();
    return stop;
  }

  avoid(address: string): void {
    this.#failedAt_ms.set(address, this.clock.monotonic());
  }

  #inOrder(): string[] {
    const failed = this.#failedAt_ms;
    for (const [address, at_ms] of failed) if (this.clock.monotonic() - at_ms > avoided_ms) failed.delete(address);
    const good = this.addresses.filter((address) => !failed.has(address));
    const first = this.#turn++ % Math.max(1, good.length);
    return [...good.slice(first), ...good.slice(0, first), ...this.addresses.filter((address) => failed.has(address))];
  }
}
