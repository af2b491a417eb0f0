import type http from 'node:http';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** A client that has just connected, or that sends one request after the other, is heard from within this time. */
const quiet_ms = 100;
const pollInterval_ms = 10;

/** The requests that one server has not answered yet, so that it can stop without failing any. */
export class OpenCalls {
  readonly #responses = new Set<http.ServerResponse>();
  #isDraining = false;

  constructor(private readonly server: http.Server) {
    server.prependListener('request', (_request, response) => {
      if (this.#isDraining) response.shouldKeepAlive = false;
      this.#responses.add(response);
      response.once('close', () => this.#responses.delete(response));
    });
  }

  /**
   * Leaves new connections to whoever listens next, and tells clients to send their next request on a new one. Resolves once every request has the
   * beginning of its answer, or after `limit_ms`. Streams stay open.
   */
  async drain(limit_ms: number): Promise<void> {
    const began_ms = performance.now();
    this.#isDraining = true;
    for (const response of this.#responses) if (!response.headersSent) response.shouldKeepAlive = false;
    let hasConnections = true;
    // Not http's own close(), which cuts a kept connection whose next request may be on its way.
    net.Server.prototype.close.call(this.server, () => {
      hasConnections = false;
    });
    const isBusy = () => [...this.#responses].some(({ headersSent }) => !headersSent);
    do await sleep(pollInterval_ms);
    while (hasConnections && performance.now() - began_ms < (isBusy() ? limit_ms : quiet_ms));
    this.server.closeIdleConnections();
  }
}
