import type { Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isAbsent } from '../draining/absent-nodes.js';

/** Enough for four calls of the ManagerAnnouncer. The tasks of lost nodes then still run again within 30 s of a restore. */
const searchWindow_ms = 20_000;

export interface SessionExpiryContext {
  now_ms: number;
  /** Time without a message after which a node or manager counts as lost. */
  lost_ms: number;
  /** See HeartbeatPeriod. */
  moveWindow_ms?: number | undefined;
  self: string;
  leads: boolean;
  /** Epoch of the node's session with this manager; undefined: none. */
  currentEpoch(nodeID: string): number | undefined;
  /** Whether the manager is lost or no longer a member. */
  isManagerGone(nodeID: string): boolean;
  /** Whether the manager is lost: still a member, but not heard of for `lost_ms`. */
  isManagerSilent(nodeID: string): boolean;
  /** Whether the node's last session was at an address that this manager no longer has. */
  knowsFormerAddress(node: Node): boolean;
}

/**
 * Finds nodes that have to be marked down. Each manager watches the sessions that it had, and the leader those of lost managers. A node has
 * `lost_ms` from when its session is first found missing, to open one with another manager. It has `searchWindow_ms` if its manager is no member any
 * more, or has moved: after a restore or a forced new cluster, it does not know the managers, and has to be called by them first.
 */
export class SessionExpiry {
  private readonly missing = new Map<
    string,
    { epoch: number; since: number; silent_ms?: number; return_ms?: number }
  >();
  private resumed_ms = Number.NEGATIVE_INFINITY;

  /** Whether a node has no session, and is not down yet. */
  get isWaiting(): boolean {
    return this.missing.size > 0;
  }

  /** The nodes to mark down now. The caller does so under the epoch that they have, so that a new session wins. */
  sweep(view: View, at: SessionExpiryContext): Node[] {
    const lost: Node[] = [];
    const seen = new Set<string>();
    for (const node of view.list('Node')) {
      const epoch = node.Status?.SessionEpoch ?? 0;
      if (!this.isMissing(node, epoch, at)) continue;
      seen.add(node.ID);
      const known = this.missing.get(node.ID);
      if (isSilentManager(node, at)) lost.push(node);
      else if (known?.epoch !== epoch)
        this.missing.set(node.ID, { epoch, since: at.now_ms, return_ms: at.moveWindow_ms ?? 0 });
      else if (this.maySearch(known.silent_ms ?? 0, at)) continue;
      else if (at.now_ms - known.since >= Math.max(at.lost_ms, known.return_ms ?? 0, searchTime_ms(node, at)))
        lost.push(node);
    }
    for (const id of this.missing.keys()) if (!seen.has(id)) this.missing.delete(id);
    return lost;
  }

  /**
   * A session ended `silent_ms` after the last message of the node. That time counts already. `return_ms`: the time that the node has to open another one,
   * if that is longer than `lost_ms`.
   */
  sessionEnded(nodeID: string, epoch: number, now_ms: number, silent_ms: number, return_ms = 0): void {
    this.missing.set(nodeID, { epoch, since: now_ms - silent_ms, silent_ms, return_ms });
  }

  /** Sessions are accepted again, after a time without a leader. A daemon that restarts keeps the rest of its time. */
  resume(now_ms: number): void {
    this.resumed_ms = now_ms;
    for (const [id, { silent_ms }] of this.missing) if (silent_ms === undefined) this.missing.delete(id);
  }

  /**
   * Whether the node may still be on its way after `resume`. A healthy one may wait for a dead manager, be refused by another, and back off before it
   * registers: 5 s, if they are far apart.
   */
  private maySearch(silent_ms: number, { now_ms, lost_ms }: SessionExpiryContext): boolean {
    return now_ms - this.resumed_ms < (silent_ms >= lost_ms ? lost_ms : 2 * lost_ms);
  }

  private isMissing(node: Node, epoch: number, at: SessionExpiryContext): boolean {
    if (node.Status === null || node.Status.State === 'down' || epoch === 0) return false;
    const holder = node.Status.SessionManager;
    return holder === at.self ? isAbsent(node, at) : at.leads && at.isManagerGone(holder);
  }
}

/** How long the node may look for the managers, if its last one was lost together with its membership, or has moved. */
function searchTime_ms(node: Node, at: SessionExpiryContext): number {
  if (at.knowsFormerAddress(node)) return searchWindow_ms;
  const holder = node.Status?.SessionManager ?? '';
  return holder === at.self || at.isManagerSilent(holder) ? 0 : searchWindow_ms;
}

/**
 * Node and manager are one process: if the manager is lost, its own node will not connect elsewhere, so it is marked down without the delay.
 */
function isSilentManager({ ID, Status }: Node, at: SessionExpiryContext): boolean {
  return Status?.SessionManager === ID && ID !== at.self && at.isManagerSilent(ID);
}
