import { formerTasks } from '../../../model/node/restart-window.js';
import type { View } from '../../../store/view.js';
import type { Session } from '../sessions/session.js';
import { mustDrain } from './drain-gate.js';

/**
 * The tasks behind the ids to which a node reports connections. `formerTasks` may be any that were draining when the node first said so. Those that
 * leave rotation later are known to it by id.
 */
export function connectedTasks(store: View, session: Session, reported: readonly string[]): string[] {
  const known = reported.filter((id) => store.get('Task', id) !== undefined);
  if (!reported.includes(formerTasks)) return known;
  session.possibleFormerTasks ??= [...store.list('Task')].filter(mustDrain).map(({ ID }) => ID);
  return [...known, ...session.possibleFormerTasks];
}
