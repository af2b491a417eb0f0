import { hasRun } from '../../../manager/volumes/replica-data.js';
import { type DataMount, dataMountsOf } from '../../../manager/volumes/service-data.js';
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
