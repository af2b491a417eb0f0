import type { Metrics } from '../../model/metrics/metrics.js';
import type { Service, Task } from '../../model/types.js';
import type { RaftNode } from '../../raft/node.js';
import type { Store } from '../../store/store.js';
import type { Change, Commit } from '../../store/view.js';
import { isBeingMoved } from '../reconcile/placement/rebalancing.js';
import { isPreempted } from '../reconcile/slots/task-state.js';

/**
 * Counts what happens to tasks while this manager leads, so that the managers' sum is that of the cluster. The returned function ends it.
 */
export function countTasks(store: Pick<Store, 'watch'>, raft: Pick<RaftNode, 'status' | 'onStatus'>, metrics: Metrics) {
  let isLeader = raft.status().role === 'leader';
  const stops = [
    raft.onStatus(({ role }) => {
      isLeader = role === 'leader';
    }),
    store.watch((commit) => {
      if (isLeader && commit.time !== '') for (const change of commit.changes) countChange(change, commit, metrics);
    }),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}

function countChange({ kind, before, after }: Change, { time }: Commit, metrics: Metrics): void {
  if (kind === 'Service' && after === undefined) {
    for (const name of ['restarts_total', 'moves_total', 'preemptions_total'] as const) {
      metrics.child('service').remove(name, { service: (before as Service).Spec?.Name ?? '' });
    }
  }
  if (kind !== 'Task' || after === undefined) return;
  const [was, is] = [before as Task | undefined, after as Task];
  // Only the successor of a task that has ended by itself waits for a restart delay, however short.
  if (was === undefined && is.StartAfter !== '') {
    metrics.child('service').count('restarts_total', { service: is.ServiceName });
  }
  if (was && !isBeingMoved(was) && isBeingMoved(is))
    metrics.child('service').count('moves_total', { service: is.ServiceName });
  if (was && !isPreempted(was) && isPreempted(is))
    metrics.child('service').count('preemptions_total', { service: is.ServiceName });
  if (was?.Status?.RunningAt || !is.Status?.RunningAt) return;
  const delay_ms = Date.parse(time) - Date.parse(is.CreatedAt);
  if (delay_ms >= 0) metrics.child('dispatcher').observe('scheduling_delay_seconds', delay_ms / 1000);
}
