import type { Server } from 'node:net';
import type { Clock } from '../../../model/async/clock.js';
import type { HttpRole } from '../../../model/types.js';
import type { ConnectionServer, ProxyConfiguration, ProxyTraffic } from '../proxy/configuration.js';
import { type ConfigurationChange, changedConfiguration } from './configuration-change.js';
import {
  type ControlRequest,
  type EntranceIdentity,
  handoverSocketOf,
  type ProcessStatus,
  portsOfIdentity,
} from './control-messages.js';
import { takeListeningHandles } from './handover.js';
import type { LogBudget } from './log-budget.js';
import { dropRoot } from './privileges.js';
import { listenAtPorts, type PublicListeners } from './public-listeners.js';
import { Reception } from './reception.js';
import { TcpForwarder } from './tcp-forwarder.js';

export interface EntranceServiceOptions {
  directory: string;
  clock: Clock;
  lines: LogBudget;
  onDrained(): void;
  onWebhook?: ((id: string) => void) | undefined;
  /** It has retired. */
  onEnd(): void;
}

/** The life of the entrance's process: it starts once, is configured, and retires. */
export class EntranceService {
  #identity: EntranceIdentity | null = null;
  #configuration: ProxyConfiguration | undefined;
  #server: ConnectionServer | undefined;
  #listeners: PublicListeners = { servers: [], failedPorts: [] };
  #isRetiring = false;
  readonly #reception: Reception;
  readonly #log = (message: string) => this.options.lines.add('messages', message);

  constructor(private readonly options: EntranceServiceOptions) {
    const { clock } = options;
    this.#reception = new Reception({
      clock,
      log: this.#log,
      accept: (socket, how) => this.#server!.accept(socket, how),
    });
  }

  get status(): ProcessStatus {
    return {
      identity: this.#identity,
      isRetiring: this.#isRetiring,
      failedPorts: this.#listeners.failedPorts,
      drainingTasks: this.#server?.drainingTasks() ?? [],
      limitations: this.#server?.limitations(),
    };
  }

  get listeners(): readonly Server[] {
    return this.#listeners.servers;
  }

  /** After it has thrown, the process must end: it may still be root. */
  async start({ identity, change, predecessor }: Extract<ControlRequest, { kind: 'start' }>): Promise<void> {
    this.#server = await this.#createServer(identity.role);
    this.#server.onDrained = this.options.onDrained;
    this.configure(change);
    const { directory } = this.options;
    const inherited =
      predecessor === undefined ? [] : await takeListeningHandles(handoverSocketOf(directory, predecessor));
    // Listening takes no turn of the event loop, so no connection is accepted before root is gone.
    const where = { address: identity.address, ports: portsOfIdentity(identity) };
    this.#listeners = await listenAtPorts(where, inherited, (socket, port) =>
      this.#reception.receive(socket, port === identity.securePort),
    );
    try {
      dropRoot();
    } catch (error) {
      this.#closeListeners();
      throw error;
    }
    this.#identity = identity;
  }

  configure(change: ConfigurationChange): void {
    const before = this.#configuration;
    const configuration = changedConfiguration(before, change);
    this.#configuration = configuration;
    if (configuration.settings !== before?.settings) this.#reception.configure(configuration.settings);
    const { LogsAccess, ArchivesAccess } = configuration.settings;
    this.options.lines.destinations = { daemonLog: LogsAccess, archive: ArchivesAccess === true };
    this.#server!.configure(configuration);
  }

  takeTraffic(): ProxyTraffic {
    return this.#server?.takeTraffic() ?? { tasks: [], awaited: [], hosts: [] };
  }

  /** Of several calls the earliest end counts. */
  retire(within_ms: number): void {
    const { clock, onEnd } = this.options;
    clock.after(within_ms, onEnd);
    if (this.#isRetiring) return;
    this.#isRetiring = true;
    this.#closeListeners();
    void this.#reception
      .whenEmpty()
      .then(() => this.#server?.retire())
      .then(onEnd);
  }

  #closeListeners(): void {
    for (const server of this.#listeners.servers.splice(0)) server.close();
  }

  async #createServer(role: HttpRole): Promise<ConnectionServer> {
    const { clock, lines } = this.options;
    if (role !== 'proxy') return new TcpForwarder({ clock, log: this.#log });
    // Only here, so that a node that forwards does not load the proxy's code.
    const { createProxy } = await import('../proxy/proxy.js');
    return createProxy({
      clock,
      log: this.#log,
      logAccess: (line) => lines.add('access', line),
      onWebhook: (id) => this.options.onWebhook?.(id),
      hasFailedPorts: () => this.#listeners.failedPorts.length > 0,
    });
  }
}
