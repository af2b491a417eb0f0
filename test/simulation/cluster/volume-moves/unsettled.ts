import { isDesiredUp, isFinal } from '../../../../src/model/task/task-states.js';
import type { View } from '../../../../src/store/view.js';
import type { Cluster } from '../cluster.js';
import { taskOf } from '../hosts/engine.js';

/** What is still under way, or stuck; undefined once nothing is. The work that keeps a standby copy never ends. */
export function unsettled(cluster: Cluster): string | undefined {
  const view = cluster.leader?.view;
  if (view === undefined) return 'nobody leads';
  for (const { ID, Status } of view.list('Node')) if (Status?.State !== 'ready') return `${ID} is ${Status?.State}`;
  for (const { Kind, Phase, Awaits } of view.list('VolumeChange'))
    if (Phase !== 'done' && Phase !== 'failed') return `a ${Kind} is ${Phase}: ${Awaits}`;
  for (const { Action, NodeID, Status } of view.list('VolumeWork'))
    if (Action !== 'keep') return `the work ${Action} of ${NodeID} is ${Status?.State}: ${Status?.Err}`;
  return unsettledCopy(cluster, view) ?? unsettledTask(cluster, view);
}

function unsettledCopy({ hosts }: Cluster, view: View): string | undefined {
  for (const { Purpose, NodeID, IsInPlace, IsDiscarded, Error: why } of view.list('VolumeCopy')) {
    const state = IsInPlace ? 'in place' : IsDiscarded ? 'discarded' : '';
    if (state !== '' || Purpose === 'incoming' || Purpose === 'staged')
      return `a copy on ${NodeID} is ${Purpose}, ${state}: ${why}`;
  }
  for (const { name, nodeID, volumes } of hosts) {
    if (view.get('Node', nodeID) === undefined) continue;
    for (const [id, { contents }] of volumes.copies)
      if (view.get('VolumeCopy', id) === undefined && [...contents.values()].some(Boolean))
        return `${name} keeps the data of the forgotten copy ${id}`;
  }
  return undefined;
}

function unsettledTask({ hosts }: Cluster, view: View): string | undefined {
  const running = new Set(hosts.flatMap(({ engine }) => engine.running().map(taskOf)));
  for (const task of view.list('Task')) {
    const { Name, ID, NodeID, DesiredState, Status } = task;
    if (isFinal(Status?.State ?? '') && !running.has(ID)) continue;
    if (!isDesiredUp(task) || Status?.State !== 'running' || !running.has(ID) || DesiredState === 'complete')
      return `${Name} on ${NodeID} shall be ${DesiredState} and is ${Status?.State}: ${Status?.Err}`;
  }
  for (const { ID, Spec, UpdateStatus } of view.list('Service')) {
    const tasks = [...view.tasksOfService(ID)];
    if (Spec?.Mode?.ReplicatedJob) {
      if (!tasks.some(({ Status }) => Status?.State === 'complete')) return `${Spec.Name} has not completed`;
      continue;
    }
    const count = tasks.filter((task) => running.has(task.ID)).length;
    if (count !== (Spec?.Mode?.Replicated?.Replicas ?? 1)) return `${Spec?.Name} runs ${count} times`;
    if (['updating', 'rollback_started'].includes(UpdateStatus?.State ?? '')) return `${Spec?.Name} is being updated`;
  }
  return undefined;
}
