import { unmappedIPv4 } from '../../model/network/ip.js';
import type { Random } from '../../model/random.js';
import type { CanaryShare } from '../../model/types.js';
import { groupByShare, withShare } from '../routes/canary-share.js';
import type { RecentTraffic } from '../traffic/node-traffic.js';
import { RouteTraffic } from './route-traffic.js';
import type { EndpointAddress } from './validated-route.js';

/** A TCP connection or the flow of a UDP client. */
export interface EndpointSession {
  /** The endpoint has left rotation: a session that is still connecting to it must try another one now. */
  endpointRemoved(): void;
  /** Ends the session if it is idle, since its endpoint has left rotation. */
  closeIfIdle(now_ms: number): void;
  /** Whether it is not expected to end by itself. Left out for UDP, which has no end. */
  isStream?(now_ms: number): boolean;
}

/** After a failed connect an endpoint is not tried for this long, as long as there are others. */
const retryDelay_ms = 3000;
/** Endpoints checked for one that is not marked unreachable; keeps a selection cheap when thousands are down. */
const attempts_max = 256;

/** One endpoint of one route. Its sessions may outlast its time in rotation. */
export class BalancedEndpoint {
  readonly sessions = new Set<EndpointSession>();
  /** Set once, when it leaves rotation for good; an endpoint that comes back is a new target. */
  isRemoved = false;
  private unreachableUntil_ms = 0;

  constructor(
    public address: EndpointAddress,
    private readonly onDrained: (target: BalancedEndpoint) => void,
  ) {}

  attach(attachment: EndpointSession): void {
    this.sessions.add(attachment);
  }

  detach(attachment: EndpointSession): void {
    if (this.sessions.delete(attachment) && this.isRemoved && this.sessions.size === 0) this.onDrained(this);
  }

  markUnreachable(now_ms: number): void {
    this.unreachableUntil_ms = now_ms + retryDelay_ms;
  }

  isMarkedUnreachable(now_ms: number): boolean {
    return this.unreachableUntil_ms > now_ms;
  }
}

/** Selects among the endpoints of one route. */
export class EndpointSelector {
  readonly traffic = new RouteTraffic();
  /** Whether the endpoint depends on the client's address, as long as the endpoints do not change. */
  isSticky = false;
  /** HTTP on its connections is not changed. */
  keepsHttpUntouched = false;
  private endpoints: BalancedEndpoint[] = [];
  private byKey = new Map<string, BalancedEndpoint>();
  private readonly others = new Rotation();
  private readonly canaries = new Rotation();
  private canaryPercent = 0;

  constructor(
    private readonly random: Random,
    private readonly onDrained: (target: BalancedEndpoint) => void,
  ) {}

  takeTraffic(): RecentTraffic {
    return this.traffic.take(new Map(this.endpoints.map(({ address, sessions }) => [address.taskID, sessions.size])));
  }

  get size(): number {
    return this.endpoints.length;
  }

  /** Replaces the endpoints. Those that stay keep their object and their turn. */
  setEndpoints(
    addresses: EndpointAddress[],
    share?: CanaryShare | null,
  ): { added: BalancedEndpoint[]; retired: BalancedEndpoint[] } {
    const kept = new Map<string, BalancedEndpoint>();
    const added: BalancedEndpoint[] = [];
    for (const address of withShare(addresses, share, ({ taskID }) => taskID)) {
      let target = this.byKey.get(address.key);
      if (target === undefined) {
        target = new BalancedEndpoint(address, this.onDrained);
        added.push(target);
      }
      target.address = address; // the path to it may have changed
      kept.set(address.key, target);
    }
    const retired = this.endpoints.filter((target) => !kept.has(target.address.key));
    this.byKey = kept;
    this.endpoints = [...kept.values()];
    const [others, canaries] = groupByShare(this.endpoints, share, ({ address }) => address.taskID).reverse();
    this.others.set(others!.endpoints, this.random);
    this.canaries.set(canaries?.endpoints ?? [], this.random);
    this.canaryPercent = canaries?.percent ?? 0;
    return { added, retired };
  }

  /**
   * The next endpoint that is not in `tried`; with sticky clients the search starts at the client's own. One marked unreachable is used only as a
   * last resort. Undefined: all were tried. `client` returns the client's address.
   */
  select(now_ms: number, tried: ReadonlySet<BalancedEndpoint>, client: () => string): BalancedEndpoint | undefined {
    const hash = this.isSticky ? hashClientAddress(unmappedIPv4(client())) : undefined;
    if (this.canaryPercent === 0) return this.others.select(now_ms, tried, hash);
    const lot = hash === undefined ? this.random.below(100) : (hash >>> 12) % 100;
    const [first, second] = lot < this.canaryPercent ? [this.canaries, this.others] : [this.others, this.canaries];
    return first.select(now_ms, tried, hash) ?? second.select(now_ms, tried, hash);
  }
}

/** Endpoints that take turns. */
class Rotation {
  private endpoints: readonly BalancedEndpoint[] = [];
  private next = 0;

  /** The first endpoint is random: otherwise every node would send its first client to the same task. */
  set(endpoints: readonly BalancedEndpoint[], random: Random): void {
    const nextUp = this.endpoints[this.next];
    this.endpoints = endpoints;
    const turn = nextUp === undefined ? -1 : endpoints.indexOf(nextUp);
    this.next = turn >= 0 ? turn : endpoints.length === 0 ? 0 : random.below(endpoints.length);
  }

  select(now_ms: number, tried: ReadonlySet<BalancedEndpoint>, first = this.next): BalancedEndpoint | undefined {
    const count = this.endpoints.length;
    let lastResort = -1;
    for (let step = 0; step < count && step < attempts_max; step++) {
      const at = (first + step) % count;
      const target = this.endpoints[at]!;
      if (tried.has(target)) continue;
      if (!target.isMarkedUnreachable(now_ms)) return this.take(at);
      if (lastResort < 0) lastResort = at;
    }
    return lastResort < 0 ? undefined : this.take(lastResort);
  }

  private take(at: number): BalancedEndpoint {
    this.next = (at + 1) % this.endpoints.length;
    return this.endpoints[at]!;
  }
}

/** The same on every node, so that it does not matter to which one a client connects (FNV-1a, 32 bits). */
function hashClientAddress(client: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < client.length; at++) hash = Math.imul(hash ^ client.charCodeAt(at), 0x01000193) >>> 0;
  return (hash ^ (hash >>> 16)) >>> 0;
}
