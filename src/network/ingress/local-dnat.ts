import type { Clock } from '../../model/async/clock.js';
import { isHttpBackend } from '../../model/service/http-backends.js';
import type { Route, TaskAddress } from '../../model/types.js';
import { canBalance, canForwardTo } from './dnat-targets.js';
import type { IngressConfig } from './ingress-rules.js';

/** Other nodes may send to a task for a moment before this one knows that it is in rotation, and after it knows that it has left. */
const linger_ms = 60_000;

interface Entry {
  /** `<address> . <port>` of the container. */
  target: string;
  /** Peers may reach it only through the tunnel. */
  isLocalOnly: boolean;
  /** Infinity while the task is in rotation. */
  until_ms: number;
  /** The worker has told of the task, and no route has yet: routes may still have a dead task at its port. */
  isAheadOfRoutes: boolean;
}

/** The ports at which other nodes reach this node's tasks, with the container that each leads to. */
export class LocalDnat {
  /** By `<protocol> . <port>`. */
  private readonly entries = new Map<string, Entry>();

  constructor(
    private readonly nodeID: string,
    private readonly clock: Clock,
    /** The `ContainerAddress` of tasks on the host's network. */
    private readonly hostAddress?: string,
  ) {}

  /** Whether there are entries of tasks that are not in rotation. */
  get isLingering(): boolean {
    return [...this.entries.values()].some(({ until_ms }) => until_ms !== Number.POSITIVE_INFINITY);
  }

  /** The maps `inside` and `inside_tunnel`. */
  get current(): Pick<IngressConfig, 'localDnat' | 'tunnelOnlyDnat' | 'containerPorts'> {
    const [localDnat, tunnelOnlyDnat] = [new Map<string, string>(), new Map<string, string>()];
    const containerPorts: string[] = [];
    for (const [port, { target, isLocalOnly }] of this.entries) {
      (isLocalOnly ? tunnelOnlyDnat : localDnat).set(port, target);
      if (!isLocalOnly && !target.startsWith(`${this.hostAddress} `)) containerPorts.push(port);
    }
    return { localDnat, tunnelOnlyDnat, containerPorts };
  }

  /** Adds the ports of a task that is about to come into rotation. Returns whether that changes the maps. */
  add(addresses: readonly TaskAddress[]): boolean {
    const until_ms = this.clock.monotonic() + linger_ms;
    let isChanged = false;
    for (const address of addresses.filter(canForwardTo)) {
      isChanged ||= !this.has(address);
      this.set(address, { until_ms, isAheadOfRoutes: true });
    }
    return isChanged;
  }

  /** Takes the entries for these routes, and keeps those of other tasks until they expire. */
  update(routes: readonly Route[]): void {
    const now = this.clock.monotonic();
    for (const [port, entry] of this.entries) {
      if (entry.until_ms === Number.POSITIVE_INFINITY) entry.until_ms = now + linger_ms;
      else if (entry.until_ms <= now) this.entries.delete(port);
    }
    for (const route of routes.filter((one) => canBalance(one) || isHttpBackend(one))) {
      const { Protocol, Endpoints } = route;
      for (const { NodeID, Host, Port, ContainerAddress, LocalOnly, TargetPort = route.TargetPort } of Endpoints) {
        if (NodeID !== this.nodeID) continue;
        const address = { Protocol, TargetPort, Host, Port, ContainerAddress, LocalOnly };
        const known = this.entries.get(portOf(address));
        if (known !== undefined && this.has(address)) {
          known.until_ms = Number.POSITIVE_INFINITY;
          known.isAheadOfRoutes = false;
        } else if (canForwardTo(address) && !known?.isAheadOfRoutes)
          this.set(address, { until_ms: Number.POSITIVE_INFINITY, isAheadOfRoutes: false });
      }
    }
  }

  private has(address: TaskAddress): boolean {
    const entry = this.entries.get(portOf(address));
    return entry?.target === targetOf(address) && entry.isLocalOnly === address.LocalOnly;
  }

  private set(address: TaskAddress, state: Omit<Entry, 'target' | 'isLocalOnly'>): void {
    this.entries.set(portOf(address), { target: targetOf(address), isLocalOnly: address.LocalOnly, ...state });
  }
}

const portOf = ({ Protocol, Port }: TaskAddress) => `${Protocol} . ${Port}`;
const targetOf = ({ ContainerAddress, TargetPort }: TaskAddress) => `${ContainerAddress} . ${TargetPort}`;
