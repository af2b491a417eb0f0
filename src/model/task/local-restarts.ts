import { clusterSetting } from '../labels/cluster-setting.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';
import { hasReason } from '../reasons/reasons.js';
import type { Cluster, Task, TaskExit } from '../types.js';
import { countOf } from '../wording.js';

export const localRestartsLabel = labelRow('shoal.local-restarts', oneOf('on', 'off'), {
  on: 'cluster',
  flag: 'local-restarts',
  default: 'on',
  help: 'Let nodes restart crashed tasks while no manager is reachable ("on" or "off")',
  guide: 'high-availability.md#nodes-without-a-manager',
});

export const restartsLocally = (cluster: Cluster | undefined): boolean =>
  clusterSetting(localRestartsLabel, cluster) === 'on';

/** Whether its node has restarted it, and it is not healthy yet. Its state stays `running`, since states only move forward. */
export const isRestarting = ({ Status }: Pick<Task, 'Status'>): boolean =>
  Boolean(Status?.LocalRestarts) && hasReason(Status, 'restarting');

/** Why a task has ended, from the error of its final status. */
export const describeExit = (error: string): string => error.replace(/^task: /, '') || 'exit code 0';

/** Empty if there were none. */
export function describeLocalRestarts({ Status }: Task): string {
  const last = Status?.LocalRestarts?.Exits.at(-1);
  if (last === undefined) return '';
  const cause = describeExit(last.Err);
  return `restarted ${countOf(Status!.LocalRestarts!.Count, 'time')} without a manager; last cause: ${cause}`;
}

/** A task's error is all that Docker's clients show of its past. */
export function withLocalRestartsShown(task: Task): Task {
  const text = describeLocalRestarts(task);
  if (text === '') return task;
  const { Err } = task.Status!;
  return { ...task, Status: { ...task.Status!, Err: Err === '' ? text : `${Err}; ${text}` } };
}

/** The first time that it ended by itself and was restarted. To an update that is a failure like any other. */
export const firstLocalExit = ({ Status }: Task): TaskExit | undefined =>
  Status?.LocalRestarts?.Exits.find(({ State }) => State !== 'shutdown');
