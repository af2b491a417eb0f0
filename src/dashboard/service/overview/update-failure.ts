import type { ServiceRow, TaskRow } from '../../../api/dashboard/live-data.js';
import type { ClusterState } from '../../data/cluster-state.js';
import { shortImage } from './short-image.js';
import { explainFailure } from './shortage.js';

/** The task whose failure stopped an update or rollback, or made it roll back. */
export function findCulprit(cluster: ClusterState, service: ServiceRow): TaskRow | undefined {
  const { state = '', message = '', startedAt = '' } = service.update ?? {};
  if (!/^(paused|rollback_)/.test(state) || message.endsWith('paused by a user')) return undefined;
  const [id] = /\b[0-9a-z]{25}\b/.exec(message) ?? [];
  const named = cluster.get('tasks', id);
  if (named !== undefined) return named;
  // The named one has left the history: another one of the same version failed for the same reason.
  const isOfPresentVersion = state.endsWith('paused');
  return cluster
    .tasksOfService(service.id)
    .filter((task) => task.state === 'failed' || task.state === 'rejected')
    .filter(({ image, since }) =>
      isOfPresentVersion
        ? image === service.image && since >= startedAt
        : image !== undefined && image !== service.image,
    )
    .sort((a, b) => (a.since < b.since ? 1 : -1))[0];
}

/** `billing.1 of shop/billing:2 failed with exit code 3` */
export function describeCulprit(cluster: ClusterState, task: TaskRow): string {
  const version = task.image === undefined ? '' : ` of ${shortImage(task.image)}`;
  return `${cluster.taskName(task)}${version} ${explainFailure(task, 1).reason}`;
}

/** What the managers say of an update, without what the page says anyway. `isExplained`: the page shows the task that failed. */
export function describeMessage(message: string, isExplained: boolean): string {
  const text = message
    .replace(/^(update|rollback) (in progress|completed)(; )?/, '')
    .replace(
      /^(update|rollback) (paused|rolled back) due to failure or early termination of task \w*(; )?/,
      (_all, _kind, _what, rest = '') =>
        isExplained ? '' : `a new task failed or ended early, and is no longer in the task history${rest}`,
    );
  return text === '' ? '' : `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
