import type { Service, Task } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { imageOf, replicasOf, versionOf } from './versions.js';

/** The services and their tasks, a line each, for the message of a failure. */
export function describeServices(view: View | undefined): string[] {
  return [...(view?.list('Service') ?? [])].flatMap((service) => [
    describeService(service),
    ...[...view!.tasksOfService(service.ID)].map(describeTask),
  ]);
}

/** What an entry has written, a line each. */
export function describeCommit({ index, origin, changes }: Commit): string[] {
  return changes.flatMap(({ kind, before, after }) => {
    const describe = { Service: describeService, Task: describeTask }[kind as string] as
      | ((one: unknown) => string)
      | undefined;
    return describe ? `entry ${index}, ${origin}: ${after ? '' : 'removes '}${describe(after ?? before).trim()}` : [];
  });
}

function describeService(service: Service): string {
  const { Spec, PreviousSpec, UpdateStatus, CanaryStatus, ScheduleStatus } = service;
  return [
    `${Spec?.Name} ${versionOf(Spec)}`,
    replicasOf(service) !== undefined && `${replicasOf(service)} replicas`,
    PreviousSpec && `back to ${versionOf(PreviousSpec)}`,
    UpdateStatus && `${UpdateStatus.State} (${UpdateStatus.Message})`,
    CanaryStatus && `canaries ${CanaryStatus.State} (${CanaryStatus.Message})`,
    ScheduleStatus && `runs: ${ScheduleStatus.Runs.map(({ State }) => State).join(' ')}`,
  ]
    .filter(Boolean)
    .join(', ');
}

function describeTask({ ID, Name, NodeID, Spec, DesiredState, Status, CreatedIndex, Rebalancing }: Task): string {
  const where = NodeID === '' ? 'without a node' : `on ${NodeID.slice(0, 2)}`;
  return `  ${Name} ${ID.slice(0, 6)} of entry ${CreatedIndex}, ${imageOf(Spec)} ${where}: ${Status?.State}, to be ${DesiredState} ${Rebalancing} ${Status?.Err ?? ''}`.trimEnd();
}
