import { isTemplatedMount, namedMountsOf, namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service, Task, VolumeLocation } from '../../../model/types.js';
import { slotTemplate } from '../../../model/volume/aliases.js';
import type { View } from '../../../store/view.js';
import { replicaName } from '../changes/group.js';

/** Look-ups for one plan, which would otherwise take a pass over the cluster for each volume. */
export class MountIndex {
  readonly #slots = new Map<string, Map<number, Task[]>>();
  #locations: Map<string, VolumeLocation[]> | undefined;
  #users: Map<string, string> | undefined;

  constructor(readonly view: View) {}

  tasksOfSlot({ ID }: Service, slot: number): Task[] {
    return (
      this.#slots
        .getOrInsertComputed(ID, () => Map.groupBy(this.view.tasksOfService(ID), ({ Slot }) => Slot))
        .get(slot) ?? []
    );
  }

  /** All of its replica on its node. */
  locationsBeside(location: VolumeLocation): VolumeLocation[] {
    this.#locations ??= Map.groupBy(this.view.list('VolumeLocation'), replicaName);
    return this.#locations.get(replicaName(location))!.filter(({ NodeID }) => NodeID === location.NodeID);
  }

  /** The name of a service whose spec mounts the volume, or whose template gives it to a task. */
  serviceMounting(name: string): string | undefined {
    const { view } = this;
    this.#users ??= new Map(
      [...view.list('Service')].flatMap(({ ID, Spec }) => {
        const mounts = namedMountsOf(Spec?.TaskTemplate);
        const tasks = mounts.some(isTemplatedMount) ? [...view.tasksOfService(ID)].filter(isDesiredUp) : [];
        const expanded = tasks.flatMap((task) => namedVolumesOf(view, task).map(({ mount }) => mount));
        return [...mounts, ...expanded].map(({ Source }) => [Source, Spec!.Name] as const);
      }),
    );
    return this.#users.get(name) ?? this.#users.get(name.replace(/\.\d+\./, `.${slotTemplate}.`));
  }

  isMountedByName(name: string): boolean {
    return this.serviceMounting(name) !== undefined;
  }
}
