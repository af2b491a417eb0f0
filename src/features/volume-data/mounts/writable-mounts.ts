import { hasRun } from '../../../manager/volumes/replica-data.js';
import { type DataMount, dataMountsOf } from '../../../manager/volumes/service-data.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service, Task } from '../../../model/types.js';
import { anonymousVolumeName } from '../../../model/volume/aliases.js';
import type { View } from '../../../store/view.js';

export type WritableMount = DataMount;

export const writableMountsOf = (view: View, task: Task): DataMount[] =>
  dataMountsOf(view, task).filter(({ isWritable }) => isWritable);

export const stableNameOf = ({ ServiceName, Slot }: Task, { target }: WritableMount): string =>
  anonymousVolumeName(ServiceName, Slot, target);

/** By slot: the newest task that has run. */
export function latestTasksOf(view: View, service: Service): ReadonlyMap<number, Task> {
  const tasks = [...view.tasksOfService(service.ID)].filter(hasRun).sort((a, b) => a.CreatedIndex - b.CreatedIndex);
  return new Map(tasks.map((task) => [task.Slot, task]));
}

/** Whether it is to run, or is the last that its slot has run. */
export function isCurrentTask(view: View, task: Task): boolean {
  const service = task.OneOff ? undefined : view.get('Service', task.ServiceID);
  return service !== undefined && (isDesiredUp(task) || latestTasksOf(view, service).get(task.Slot) === task);
}
