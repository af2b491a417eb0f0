import { isDeepStrictEqual } from 'node:util';
import { namedMountsOf } from '../../../src/manager/volumes/task-volumes.js';
import { hasReason } from '../../../src/model/reasons/reasons.js';
import { namespaceService } from '../../../src/model/service/container-options/shared-namespaces.js';
import { dependenciesOf } from '../../../src/model/service/depends-on.js';
import { volumePlacementOf } from '../../../src/model/service/local-volumes.js';
import type { Service, Task } from '../../../src/model/types.js';
import { isWanted } from '../wanted-task.js';
import { type Effects, isWaiting } from './effects.js';
import type { StackCluster } from './stack-cluster.js';

// What a dry run cannot predict, because it depends on timing.

/**
 * A new task that shares the namespaces of a service which is being updated joins the task that runs at that moment, and is replaced with it: time
 * decides how often. Of a service that is changed together with that one, only the slots that are concerned are compared. If it is unchanged and
 * had a task `waiting`, time decides whether that starts at all: a job that it depends on may end before or after the other service's gap. Nodes are compared
 * where all tasks are placed at once: else a choice depends on which other tasks have ended.
 */
export function withoutRaces(
  cluster: StackCluster,
  { objects, tasks, overlaps, places }: Effects,
  waiting: ReadonlySet<string>,
): string[] {
  const waitsForOthers = ({ Spec }: Service) =>
    dependenciesOf(Spec!.Labels).length > 0 || namespaceService(Spec!.Labels) !== undefined;
  const isAtOnce = !tasks.some((line) => line.startsWith('stop ')) && !cluster.services().some(waitsForOthers);
  const rivals = isAtOnce ? [] : rivalsForResources(cluster);
  const undecided = racingWithVolumeReport(cluster, objects);
  const slots = new Set<string>();
  const winners = new Set<string>();
  const certain = [...tasks, ...overlaps].filter((line) => {
    const [, slot = '', name = ''] = /^\w+ (([^.]*)(?:\.\w+)?)$/.exec(line) ?? [];
    if (undecided.includes(name)) return false;
    if (rivals.includes(name) && slot !== name && !tasks.includes(`stop ${slot}`)) {
      if (line.startsWith('start ')) winners.add(slot);
      return false;
    }
    const { Spec, PreviousSpec, CanaryStatus } = cluster.store.byName('Service', name) ?? {};
    const labels = Spec?.Labels ?? {};
    // Until canaries are promoted, added replicas have the previous spec.
    const shared = [labels, (CanaryStatus && PreviousSpec?.Labels) || {}].map((one) => namespaceService(one));
    const losesNamespaces = tasks.some((one) => shared.some((other) => one.startsWith(`stop ${other}.`)));
    if (!losesNamespaces) return true;
    const isChanged = objects.some((one) => one.endsWith(` ${name}`));
    if (!isChanged && waiting.has(name) && dependenciesOf(labels).length > 0) return false;
    if (slot !== name) slots.add(isChanged ? `change ${slot}` : line);
    return slot === name;
  });
  return [...certain, ...slots, `${winners.size} get the last resources`, ...(isAtOnce ? places : [])];
}

/**
 * A dry run gets no reports of volumes, and time decides whether one comes before a new sidecar has its node. That matters if a service which ignores
 * the volume's location creates it, or if another replica takes the only external one. Returns such sidecars, and the services that may follow them.
 */
function racingWithVolumeReport(cluster: StackCluster, objects: readonly string[]): string[] {
  const changed = cluster.services().filter(({ Spec }) => objects.some((one) => one.endsWith(` ${Spec!.Name}`)));
  const volumesOf = ({ Spec }: Service) => namedMountsOf(Spec!.TaskTemplate).map(({ Source }) => Source);
  const ignores = ({ Spec }: Service) => volumePlacementOf(Spec!.Labels) === 'ignore';
  const created = changed.filter(ignores).flatMap(volumesOf);
  const losesExternalVolume = ({ ID }: Service) => {
    const tasks = [...cluster.store.tasksOfService(ID)].filter(isWanted);
    return tasks.some(
      ({ Status, Slot }) =>
        hasReason(Status, 'volume-external') && tasks.some((one) => one.Slot !== Slot && one.NodeID !== ''),
    );
  };
  const isRacing = (service: Service) =>
    (!ignores(service) && volumesOf(service).some((name) => created.includes(name))) || losesExternalVolume(service);
  return changed.filter(isRacing).flatMap(({ Spec }) => {
    const joined = namespaceService(Spec!.Labels);
    return joined === undefined ? [] : [Spec!.Name, joined];
  });
}

/**
 * The services that reserve as much as a task of another one, which waits for resources. The task that is free to start first gets the last of them,
 * so only the number of added tasks is certain.
 */
function rivalsForResources(cluster: StackCluster): string[] {
  const all = [...cluster.store.list('Task')].filter(isWanted);
  const losers = all.filter((task) => isWaiting(task) && hasReason(task.Status, 'resources'));
  const areRivals = (one: Task, other: Task) =>
    one.ServiceID !== other.ServiceID &&
    isDeepStrictEqual(one.Spec?.Resources?.Reservations, other.Spec?.Resources?.Reservations);
  return losers.flatMap((loser) =>
    all.flatMap((task) => (areRivals(loser, task) ? [loser.ServiceName, task.ServiceName] : [])),
  );
}
