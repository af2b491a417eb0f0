import { formerTasks } from '../../../model/node/restart-window.js';
import { mustDrain, streamsOf } from '../../../model/task/draining.js';
import type { View } from '../../../store/view.js';
import type { Session } from '../sessions/session.js';

/**
 * The tasks behind the ids to which a node reports connections. `formerTasks` may be any that were draining when the node first said so. Those that
 * leave rotation later are known to it by id.
 */
export function connectedTasks(store: View, session: Session, reported: readonly string[]): string[] {
  const entries = new Set(reported);
  const entryOf = (id: string, reportedAs = id) => (entries.has(streamsOf(reportedAs)) ? streamsOf(id) : id);
  const known = reported.filter((id) => store.get('Task', id) !== undefined).map((id) => entryOf(id));
  if (!reported.includes(formerTasks)) return known;
  session.possibleFormerTasks ??= [...store.list('Task')].filter((task) => mustDrain(task)).map(({ ID }) => ID);
  return [...known, ...session.possibleFormerTasks.map((id) => entryOf(id, formerTasks))];
}
