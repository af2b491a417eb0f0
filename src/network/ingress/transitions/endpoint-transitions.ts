import type { Runtime } from '../../../model/runtime.js';
import type { KernelTools } from '../../tools/kernel-tools.js';
import type { Destinations } from '../dnat-targets.js';
import type { IngressConfig } from '../ingress-rules.js';
import { ConnectionDraining } from './connection-draining.js';
import { KeepAliveClose } from './http-keepalive-close.js';
import { StartupGrace } from './startup-grace.js';

export interface EndpointTransitionsOptions extends Pick<Runtime, 'clock' | 'log' | 'limitations'> {
  tools: KernelTools;
  /** Whether nftables can make clients close kept connections to tasks that leave rotation. */
  closesKeepAlive: boolean;
}

/**
 * What happens while endpoints change: connections to removed ones drain (connection-draining.ts), clients are asked to close kept HTTP connections
 * to them (http-keepalive-close.ts), and new ones get time to start listening (startup-grace.ts).
 */
export class EndpointTransitions {
  private destinations: Destinations = new Map();
  private hasAdopted = false;
  private readonly draining: ConnectionDraining;
  private readonly lately: { came: StartupGrace; left: KeepAliveClose };
  /** The result of the last `plan`. */
  private planned: Pick<IngressConfig, 'starting' | 'ending'> = { starting: new Set(), ending: new Set() };

  constructor(private readonly options: EndpointTransitionsOptions) {
    this.draining = new ConnectionDraining(options);
    this.lately = { came: new StartupGrace(options.clock), left: new KeepAliveClose(options.clock) };
  }

  /** The destinations that recently came into rotation or left it, which have extra rules. */
  get current(): Pick<IngressConfig, 'starting' | 'ending'> {
    return this.planned;
  }

  /** Whether there are rules or connections that end with time. */
  get isActive(): boolean {
    const { starting, ending } = this.planned;
    return starting.size + ending.size > 0 || this.draining.isWatching;
  }

  /** Whether there may be connections. */
  get mayHaveConnections(): boolean {
    return this.destinations.size > 0 || this.draining.isWatching;
  }

  drainingTasks(): readonly string[] {
    return this.draining.drainingTasks();
  }

  /** Calls back when `drainingTasks` has become shorter; the returned function unsubscribes. */
  onDrained(call: () => void): () => void {
    return this.draining.onDrained(call);
  }

  /** Call before the rules for these destinations are applied. */
  plan(destinations: Destinations): void {
    const { came, left } = this.lately;
    const before = this.destinations;
    this.planned = {
      starting: came.update(before, destinations),
      ending: this.options.closesKeepAlive ? left.update(before, destinations) : new Set(),
    };
  }

  /** Call once the rules are applied. Resolves once it is known which tasks still have connections. */
  async applied(destinations: Destinations): Promise<void> {
    const before = this.destinations;
    this.destinations = destinations;
    await this.draining.destinationsChanged(before, destinations);
    this.hasAdopted ||= await this.draining.adoptConnections(destinations);
  }

  /** Call once the rules are removed. */
  clear(): void {
    this.destinations = new Map();
  }

  close(): Promise<void> {
    return this.draining.close();
  }
}
