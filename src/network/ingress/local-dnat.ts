import type { Clock } from '../../model/async/clock.js';
import type { Route, TaskAddress } from '../../model/types.js';
import { canForwardTo } from './dnat-targets.js';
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
}

/** The ports at which other nodes reach this node's tasks, with the container that each leads to. */
export class LocalDnat {
  /** By `<protocol> . <port>`. */
  private readonly entries = new Map<string, Entry>();

  constructor(
    private readonly nodeID: string,
    private readonly clock: Clock,
  ) {}

  /** Whether there are entries of tasks that are not in rotation. */
  get isLingering(): boolean {
    return [...this.entries.values()].some(({ until_ms }) => until_ms !== Number.POSITIVE_INFINITY);
  }

  /** The maps `inside` and `inside_tunnel`. */
  get current(): Pick<IngressConfig, 'localDnat' | 'tunnelOnlyDnat'> {
    const [localDnat, tunnelOnlyDnat] = [new Map<string, string>(), new Map<string, string>()];
    for (const [port, { target, isLocalOnly }] of this.entries)
      (isLocalOnly ? tunnelOnlyDnat : localDnat).set(port, target);
    return { localDnat, tunnelOnlyDnat };
  }

  /** Adds the ports of a task that is about to come into rotation. Returns whether that changes the maps. */
  add(addresses: readonly TaskAddress[]): boolean {
    const until_ms = this.clock.monotonic() + linger_ms;
    return addresses.map((address) => this.set(address, until_ms)).includes(true);
  }

  /** Takes the entries for these routes, and keeps those of other tasks until they expire. */
  update(routes: readonly Route[]): void {
    const now = this.clock.monotonic();
    for (const [port, entry] of this.entries) {
      if (entry.until_ms === Number.POSITIVE_INFINITY) entry.until_ms = now + linger_ms;
      else if (entry.until_ms <= now) this.entries.delete(port);
    }
    for (const { Protocol, TargetPort, Endpoints } of routes) {
      for (const endpoint of Endpoints) {
        if (endpoint.NodeID === this.nodeID) this.set({ ...endpoint, Protocol, TargetPort }, Number.POSITIVE_INFINITY);
      }
    }
  }

  private set(address: TaskAddress, until_ms: number): boolean {
    if (!canForwardTo(address)) return false;
    const port = `${address.Protocol} . ${address.Port}`;
    const target = `${address.ContainerAddress} . ${address.TargetPort}`;
    const isChanged = this.entries.get(port)?.target !== target;
    this.entries.set(port, { target, isLocalOnly: address.LocalOnly, until_ms });
    return isChanged;
  }
}
