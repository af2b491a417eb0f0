import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import type { Service, Task, VolumeLocation } from '../../../model/types.js';
import { slotTemplate } from '../../../model/volume/aliases.js';
import type { View } from '../../../store/view.js';
import { replicaName } from '../changes/group.js';

/** Look-ups for one plan, which would otherwise take a pass over the cluster for each volume. */
export class MountIndex {
  readonly #slots = new Map<string, Map<number, Task[]>>();
  #locations: Map<string, VolumeLocation[]> | undefined;
  #names: Set<string> | undefined;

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

  isMountedByName(name: string): boolean {
    this.#names ??= new Set(
      [...this.view.list('Service')].flatMap(({ Spec }) => namedMountsOf(Spec?.TaskTemplate).map((one) => one.Source)),
    );
    return this.#names.has(name) || this.#names.has(name.replace(/\.\d+\./, `.${slotTemplate}.`));
  }
}
