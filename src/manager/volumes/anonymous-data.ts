import { volumePlacementLabel, volumePlacementOf } from '../../model/service/local-volumes.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import { joinedNames } from '../../model/text.js';
import type { Service, ServiceSpec, Task, TaskMount } from '../../model/types.js';
import { isGeneratedName } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { replacesTasks } from '../reconcile/updates/replaces-tasks.js';
import { anonymousMountsOf, namedMountsOf } from './task-volumes.js';

// `docker compose up` hands a container's anonymous volumes to its successor. A task's successor gets empty ones, as in Docker's Swarm mode.

/** For an update to the specification, if that replaces tasks. */
export function anonymousDataOfUpdate(view: View, current: Service, spec: ServiceSpec): string[] {
  return replacesTasks(current, spec) ? warningOf(view, spec, [...view.tasksOfService(current.ID)]) : [];
}

/** For a drain of the node. */
export function anonymousDataOfNode(view: View, nodeID: string): string[] {
  const tasks = [...view.tasksOfNode(nodeID)];
  return [...new Set(tasks.map(({ ServiceID }) => ServiceID))].flatMap((id) => {
    const spec = view.get('Service', id)?.Spec;
    const own = tasks.filter(({ ServiceID }) => ServiceID === id);
    return spec ? warningOf(view, spec, own) : [];
  });
}

function warningOf(view: View, { Name, Labels }: ServiceSpec, tasks: readonly Task[]): string[] {
  if (volumePlacementOf(Labels) === 'ignore') return [];
  const running = tasks.filter((task) => task.Status?.State === 'running' && isDesiredUp(task));
  const mounts = anonymousMountsOf(view, running);
  const paths = new Set(running.flatMap((task) => writablePathsOf(task, mounts.get(task.ID) ?? [])));
  if (paths.size === 0) return [];
  return [
    `new tasks of ${Name} start without the data in ${joinedNames([...paths].sort(), 'and')}, where the present ones have anonymous volumes: ` +
      `mount a named volume there to keep data from now on, or set the label ${volumePlacementLabel}=ignore if it does not matter`,
  ];
}

function writablePathsOf(task: Task, anonymous: readonly TaskMount[]): string[] {
  // An anonymous volume of an earlier container can be mounted by its name.
  const kept = namedMountsOf(task.Spec).flatMap(({ Source, Target }) => (isGeneratedName(Source) ? Target : []));
  return anonymous.flatMap(({ Target, ReadOnly }) => (ReadOnly || kept.includes(Target) ? [] : Target));
}
