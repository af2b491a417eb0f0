import type { Clock } from '../../../model/async/clock.js';
import { restartWindow_ms } from '../../../model/node/restart-window.js';
import type { Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { Session } from '../sessions/session.js';
import type { DrainProgress } from './drain-gate.js';

export interface AbsentNodesOptions {
  /** Node id of this manager. */
  self: string;
  store: View;
  clock: Clock;
  /** Epoch of the node's session with this manager; undefined: none. */
  currentEpoch(nodeID: string): number | undefined;
}

/** Whether the node had its last session with the manager `self`, has no session now, and is not down. */
export function isAbsent(
  { ID, Status }: Node,
  { self, currentEpoch }: Pick<AbsentNodesOptions, 'self' | 'currentEpoch'>,
): boolean {
  if (Status === null || Status.State === 'down' || Status.SessionEpoch === 0) return false;
  return Status.SessionManager === self && currentEpoch(ID) !== Status.SessionEpoch;
}

/**
 * The nodes that this manager waits for. While a node's daemon restarts, or this manager did, the node's kernel goes on with the routes that it has, so
 * that tasks may get new connections which have left rotation meanwhile. That also holds for a node without tasks, which is marked down long
 * before its routes end.
 */
export class AbsentNodes {
  /** The last session of each, and until when its routes outlast the daemon. */
  private readonly sessions = new Map<string, { session: Session; routesEnd_ms: number }>();

  /** Invariant: has every node that `progress` has to yield. */
  private readonly candidates: Set<string>;

  constructor(private readonly options: AbsentNodesOptions) {
    this.candidates = new Set(Array.from(options.store.list('Node'), ({ ID }) => ID));
  }

  nodeChanged(nodeID: string): void {
    this.candidates.add(nodeID);
  }

  sessionEnded(session: Session, isClosedByNode: boolean): void {
    this.candidates.add(session.nodeID);
    const lasts_ms = isClosedByNode && !session.removesRoutes ? restartWindow_ms : 0;
    this.sessions.set(session.nodeID, { session, routesEnd_ms: this.options.clock.monotonic() + lasts_ms });
  }

  /** How far each of them had applied the routes; not at all, as far as this manager knows, if it had no session with this process. */
  *progress(): Iterable<DrainProgress> {
    for (const nodeID of this.candidates) {
      const node = this.options.store.get('Node', nodeID);
      if (node === undefined || !(isAbsent(node, this.options) || this.mayStillRoute(node))) {
        this.candidates.delete(nodeID);
        this.sessions.delete(nodeID);
        continue;
      }
      const session = this.sessions.get(nodeID)?.session;
      yield {
        revision: session?.appliedRevision ?? 0,
        tasksWithConnections: session?.tasksWithConnections ?? new Set(),
      };
    }
  }

  private mayStillRoute({ ID, Status }: Node): boolean {
    const last = this.sessions.get(ID);
    if (last === undefined || last.session.epoch !== Status?.SessionEpoch) return false;
    return this.options.clock.monotonic() < last.routesEnd_ms;
  }
}
