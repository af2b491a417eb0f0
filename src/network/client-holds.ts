import type { Clock } from '../model/async/clock.js';
import type { NetworkService, Route } from '../model/types.js';
import { startupGrace_ms } from './ingress/transitions/startup-grace.js';
import { isInRotation } from './routes/rotation.js';

interface History {
  serviceID: string;
  /** Undefined while it has endpoints. */
  emptySince_ms?: number;
  heldUntil_ms: number;
}

/**
 * Sets `HoldsClients` on routes or virtual IPs that have lost their last endpoint, so that the balancers treat their clients like those of a service
 * that starts on demand. The managers give the limit (routes/hold-limits.ts), but the node's own clock ends a hold, also when they are gone.
 */
export class ClientHolds<Item extends Route | NetworkService> {
  /** Of those that this node has seen with an endpoint. A service that has never served has no clients to keep. */
  private histories = new Map<string, History>();
  /** Users compare items by identity. */
  private readonly marked = new WeakMap<Item, Item>();
  private cancelExpiry: (() => void) | undefined;

  /** `onExpiry`: `mark` would now give another result. */
  constructor(
    private readonly clock: Clock,
    private readonly onExpiry: () => void,
  ) {}

  /** Takes all current items. */
  mark(items: Iterable<Item>): Item[] {
    const now_ms = this.clock.monotonic();
    const before = this.histories;
    this.histories = new Map();
    let expiry_ms = Number.POSITIVE_INFINITY;
    const result = Array.from(items, (item) => {
      const known = before.get(item.ID);
      const history = nextHistory(known?.serviceID === item.ServiceID ? known : undefined, item, now_ms);
      if (history === undefined) return item;
      this.histories.set(item.ID, history);
      if (history.heldUntil_ms <= now_ms) return item;
      expiry_ms = Math.min(expiry_ms, history.heldUntil_ms);
      return this.marked.getOrInsertComputed(item, () => ({ ...item, HoldsClients: true }));
    });
    this.close();
    if (Number.isFinite(expiry_ms)) this.cancelExpiry = this.clock.after(Math.ceil(expiry_ms - now_ms), this.onExpiry);
    return result;
  }

  close(): void {
    this.cancelExpiry?.();
  }
}

function nextHistory(known: History | undefined, item: Route | NetworkService, now_ms: number): History | undefined {
  if (item.StartsOnDemand) return undefined; // its clients always wait, and must be noticed
  const { ServiceID: serviceID, HoldMilliseconds: limit_ms = 0 } = item;
  if (item.Endpoints.some(isInRotation)) {
    if (known && known.emptySince_ms === undefined) return known;
    // The successor may not listen yet, or not accept all held clients at once.
    const wasHeld = known !== undefined && known.heldUntil_ms > now_ms;
    return { serviceID, heldUntil_ms: now_ms + (wasHeld ? Math.min(limit_ms, startupGrace_ms) : 0) };
  }
  if (known === undefined) return undefined;
  const { emptySince_ms = now_ms } = known;
  return { serviceID, emptySince_ms, heldUntil_ms: emptySince_ms + limit_ms };
}
