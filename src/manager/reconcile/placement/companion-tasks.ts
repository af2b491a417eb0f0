import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { namedMountsOf } from '../../volumes/task-volumes.js';

/** The live tasks with named volumes that share namespaces, or are to. Nothing is looked up before it is needed. */
export class CompanionTasks {
  #byService: Map<string, Map<number, Task[]>> | undefined;

  constructor(private readonly view: View) {}

  /** Those with that number, for the namespaces of that service. */
  of(serviceName: string, slot: number): readonly Task[] {
    this.#byService ??= this.#find();
    return this.#byService.get(serviceName)?.get(slot) ?? [];
  }

  #find(): Map<string, Map<number, Task[]>> {
    const found = new Map<string, Map<number, Task[]>>();
    for (const { ID, Spec } of this.view.list('Service')) {
      if (namedMountsOf(Spec?.TaskTemplate).length === 0) continue;
      const name = namespaceService(Spec?.TaskTemplate?.ContainerSpec?.OptionLabels ?? {});
      if (name === undefined) continue;
      const bySlot = found.getOrInsertComputed(name, () => new Map<number, Task[]>());
      for (const task of this.view.tasksOfService(ID))
        if (isDesiredUp(task)) bySlot.getOrInsert(task.Slot, []).push(task);
    }
    return found;
  }
}
