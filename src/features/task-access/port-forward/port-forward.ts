import { once } from 'node:events';
import type { Socket } from 'node:net';
import { objectPath, queryString } from '../../../cli/base/client/client.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError, isNotFound } from '../../../cli/base/errors.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { exponentialDelay } from '../../../model/async/backoff.js';
import { messageOf } from '../../../model/errors.js';
import { LocalPorts, type PortMapping } from './local-ports.js';
import { RelayClient } from './relay-client.js';
import { forwardedConnections_max, forwardProtocol, resetSocket } from './relay-link.js';

/** How long a new connection waits while there is no task. */
const hold_ms = 30_000;
const retry_ms = { first: 250, max: 3_000 };

/** Keeps local ports open, and passes their connections to whichever task `reference` means at the time. */
export class PortForward {
  readonly #local = new LocalPorts((socket, port) => this.#accept(socket, port));
  readonly #held = new Set<() => void>();
  #relay: RelayClient | undefined;
  #lastReport = '';

  constructor(
    private readonly context: CommandContext,
    private readonly reference: string,
    private readonly mappings: readonly PortMapping[],
  ) {}

  /** Resolves when `signal` aborts. Throws if the first task cannot be reached, or no further one can be expected. */
  async run(addresses: readonly string[], signal: AbortSignal): Promise<void> {
    const aborted = once(signal, 'abort');
    try {
      for (const mapping of this.mappings) await this.#local.listen(addresses, mapping);
      await Promise.race([this.#follow(signal), aborted]);
    } finally {
      this.#local.close();
      this.#relay?.close();
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for (this.#relay = await this.#connect(); this.#relay; this.#relay = await this.#reconnect(signal)) {
      const { taskName, closed } = this.#relay;
      for (const { address, remote } of this.#local.bound)
        this.context.out.write(`Forwarding ${address} to port ${remote} of ${oneLine(taskName)}\n`);
      for (const release of this.#held) release();
      await closed;
      this.#relay = undefined;
      if (!signal.aborted) this.#report(`Lost the connection to ${taskName}; reconnecting`);
    }
  }

  async #connect(): Promise<RelayClient> {
    const { client, clock } = this.context;
    const ports = [...new Set(this.mappings.map(({ remote }) => remote))];
    const path = objectPath('shoal/tasks', this.reference, 'port-forward') + queryString({ ports: ports.join() });
    const connection = await client.upgrade(path, forwardProtocol, {}, 'GET');
    const relay = new RelayClient(connection, clock);
    const closed = await relay.describeClosed(ports).catch((cause) => {
      relay.close();
      throw new CliError(oneLine(`cannot forward to ${this.reference}: ${messageOf(cause)}`), { cause });
    });
    this.#lastReport = '';
    if (closed) this.#report(`Warning: ${closed}`); // it may still be starting
    return relay;
  }

  async #reconnect(signal: AbortSignal): Promise<RelayClient | undefined> {
    for (let failures = 0; ; failures++) {
      await this.context.sleep(exponentialDelay(failures, retry_ms.first, retry_ms.max), signal);
      if (signal.aborted) return undefined;
      try {
        return await this.#connect();
      } catch (thrown) {
        if (await this.#isFinal(thrown)) throw thrown;
        this.#report(`Waiting: ${thrown instanceof DaemonError ? thrown.answer : messageOf(thrown)}`);
      }
    }
  }

  /** Whether the token or the service is gone, or the task that was named by its ID. */
  async #isFinal(thrown: unknown): Promise<boolean> {
    if (!(thrown instanceof DaemonError)) return false;
    if (thrown.code !== 'failed-precondition') return [401, 403, 404].includes(thrown.status);
    return this.context.client.get(objectPath('services', this.reference.split('.')[0]!)).then(() => false, isNotFound);
  }

  #accept(socket: Socket, port: number): void {
    this.#forward(socket, port).catch((thrown) => {
      this.#report(`Connection refused: ${messageOf(thrown)}`);
      resetSocket(socket);
    });
  }

  async #forward(socket: Socket, port: number): Promise<void> {
    if (this.#local.connections.size > forwardedConnections_max)
      throw new Error(`a forward carries at most ${forwardedConnections_max} connections at a time`);
    if (this.#relay === undefined) await this.#hold();
    if (this.#relay === undefined) throw new Error(`${this.reference} was not reached within ${hold_ms / 1000} s`);
    await this.#relay.forward(socket, port);
  }

  #hold(): Promise<void> {
    return new Promise((resolve) => {
      const release = () => {
        this.#held.delete(release);
        cancel();
        resolve();
      };
      const cancel = this.context.clock.after(hold_ms, release);
      this.#held.add(release);
    });
  }

  /** Not the same line twice in a row: connection pools retry many times a second. */
  #report(text: string): void {
    if (text !== this.#lastReport) this.context.err.write(`${oneLine(text)}\n`);
    this.#lastReport = text;
  }
}
