import type { ServiceRow, TaskRow } from '../../../api/dashboard/live-data.js';
import { Status, type Tone } from '../../components/status.js';
import { Ago } from '../../components/time.js';
import { type ClusterState, isWanted } from '../../data/cluster-state.js';
import { useCluster } from '../../data/live-connection.js';
import { LastLines } from '../logs/last-lines.js';
import { stepWords } from './shortage.js';
import { describeCulprit, describeMessage, findCulprit } from './update-failure.js';

const titles: Readonly<Record<string, readonly [Tone, string]>> = {
  updating: ['busy', 'Update in progress'],
  paused: ['bad', 'Update paused'],
  completed: ['good', 'Updated'],
  rollback_started: ['warning', 'Rollback in progress'],
  rollback_paused: ['bad', 'Rollback paused'],
  rollback_completed: ['warning', 'Rolled back'],
};
/** How long a finished update is still shown. */
const shown_ms = 60 * 60 * 1000;

/** The last update or rollback: how far it is, and what it waits for. `change`: what it changes, '' if that is not known. */
export function UpdateProgress({ service, change }: { service: ServiceRow; change: string }) {
  const cluster = useCluster();
  const { update } = service;
  const [tone, title] = titles[update?.state ?? ''] ?? [];
  if (update === undefined || tone === undefined) return null;
  const isOver = update.state.endsWith('completed');
  if (isOver && Date.now() - Date.parse(update.startedAt ?? '') > shown_ms) return null;
  const culprit = findCulprit(cluster, service);
  const { done, total, waitsFor } = measureUpdate(cluster, service);
  const message = describeMessage(update.message ?? '', culprit !== undefined);
  return (
    <section aria-label="Update" class={`update ${tone}`}>
      <p>
        <Status tone={tone}>{title}</Status>
        {!isOver && ` · ${done} of ${total} tasks done`}
        {update.startedAt && (
          <span class="muted">
            {' '}
            <span class="update-start">
              · began <Ago time={update.startedAt} /> ago
            </span>
          </span>
        )}
      </p>
      {!isOver && <progress max={total} value={done} aria-label="Updated tasks" />}
      {change !== '' && <p>Changed: {change}</p>}
      {message !== '' && <p>{message}</p>}
      {culprit && <FailedTask task={culprit} />}
      {!isOver && !update.state.endsWith('paused') && waitsFor !== '' && <p class="muted">{waitsFor}</p>}
    </section>
  );
}

function FailedTask({ task }: { task: TaskRow }) {
  const cluster = useCluster();
  return (
    <>
      <p>{describeCulprit(cluster, task)}</p>
      {task.state !== 'rejected' && <LastLines task={task.id} />}
    </>
  );
}

function measureUpdate(cluster: ClusterState, service: ServiceRow) {
  const tasks = cluster.tasksOfService(service.id).filter(({ desired }) => isWanted(desired));
  const isCurrent = ({ image = service.image }: TaskRow) => image === service.image;
  const startedAt = service.update?.startedAt ?? '';
  // A restart, or an update of something else, has the same image: what counts then is who came after it began.
  const changesImage = tasks.some((task) => !isCurrent(task));
  const isUpdated = (task: TaskRow) => (changesImage ? isCurrent(task) : task.since >= startedAt);
  const done = tasks.filter((task) => isUpdated(task) && cluster.isRunning(task)).length;
  const total = Math.max(service.replicas ?? new Set(tasks.map(({ node }) => node)).size, done);
  const next = tasks.find((task) => isUpdated(task) && !cluster.isRunning(task));
  const node = cluster.get('nodes', next?.node);
  const reason = next?.error ? `: ${next.error}` : '';
  const waitsFor =
    next === undefined
      ? done === total
        ? 'Waiting to see whether the new tasks keep running.'
        : 'Waiting before the next task.'
      : `${cluster.taskName(next)}: ${stepWords[next.state] ?? next.state}${node ? ` on ${node.name}` : ''}${reason}`;
  const { canaries } = service;
  if (canaries?.state !== 'observing' && canaries?.state !== 'passed') return { done, total, waitsFor };
  const step = canaries.state === 'passed' ? 'have passed, and wait to be promoted' : 'are being observed';
  return {
    done,
    total,
    waitsFor: `The canaries ${step}. They get ${canaries.share}% of new connections; ${canaries.result}.`,
  };
}
