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

  constructor(private readonly options: AbsentNodesOptions) {}

  sessionEnded(session: Session, isClosedByNode: boolean): void {
    const lasts_ms = isClosedByNode && !session.removesRoutes ? restartWindow_ms : 0;
    this.sessions.set(session.nodeID, { session, routesEnd_ms: this.options.clock.monotonic() + lasts_ms });
  }

  /** How far each of them had applied the routes; not at all, as far as this manager knows, if it had no session with this process. */
  *progress(): Iterable<DrainProgress> {
    const absent = new Set<string>();
    for (const node of this.options.store.list('Node')) {
      if (!isAbsent(node, this.options) && !this.mayStillRoute(node)) continue;
      absent.add(node.ID);
      const session = this.sessions.get(node.ID)?.session;
      yield {
        revision: session?.appliedRevision ?? 0,
        tasksWithConnections: session?.tasksWithConnections ?? new Set(),
      };
    }
    for (const nodeID of this.sessions.keys()) if (!absent.has(nodeID)) this.sessions.delete(nodeID);
  }

  private mayStillRoute({ ID, Status }: Node): boolean {
    const last = this.sessions.get(ID);
    if (last === undefined || last.session.epoch !== Status?.SessionEpoch) return false;
    return this.options.clock.monotonic() < last.routesEnd_ms;
  }
}
