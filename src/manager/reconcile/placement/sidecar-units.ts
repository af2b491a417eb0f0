import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { taskIDInName } from '../../../model/task/task-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { tracksData } from '../../volumes/implicit-mounts.js';

// A sidecar shares the namespaces of another service's task. A slot and its sidecars are one unit: they run on one node, which the data of all of them
// decides (src/scheduler/volume-locations.ts).

export interface UnitMember {
  service: Service;
  slot: number;
}

const lenderNameOf = ({ Spec }: Service) => namespaceService(Spec?.TaskTemplate?.ContainerSpec?.OptionLabels ?? {});

/** Tells one plan which slots belong together. Nothing is looked up before it is needed. */
export class SidecarUnits {
  readonly #view: View;
  #byLender: Map<string | undefined, Service[]> | undefined;
  /** By name of a service, and by slot. */
  readonly #units = new Map<string, Map<number, UnitMember[]>>();

  constructor(view: View) {
    this.#view = view;
  }

  /** The main slot first, and the given one among them. Empty for a slot that is on its own. */
  unitOf(serviceName: string, slot: number): readonly UnitMember[] {
    if (this.#byLender === undefined) this.#findUnits();
    return this.#units.get(serviceName)?.get(slot) ?? [];
  }

  #findUnits(): void {
    const sidecars = [...this.#view.list('Service')].filter(lenderNameOf);
    this.#byLender = Map.groupBy(
      sidecars.sort((a, b) => compareCodeUnits(a.Spec!.Name, b.Spec!.Name)),
      lenderNameOf,
    );
    for (const name of this.#byLender.keys()) {
      const service = this.#view.byName('Service', name!);
      if (!service || lenderNameOf(service) || !tracksData(service)) continue;
      this.#addSidecars(service, new Map(this.#slotsOf(service).map((slot) => [slot, [{ service, slot }]])));
    }
  }

  /** `units`: those of the lender's slots. Slots are paired as in shared-namespaces.ts, unless a task has joined another one already. */
  #addSidecars(lender: Service, units: Map<number, UnitMember[]>): void {
    this.#units.set(lender.Spec!.Name, units);
    const all = [...units.values()];
    for (const service of this.#byLender!.get(lender.Spec!.Name) ?? []) {
      const joined = new Map<number, UnitMember[]>();
      for (const task of [...this.#view.tasksOfService(service.ID)].filter(isDesiredUp)) {
        const other = task.NamespaceContainer && this.#view.get('Task', taskIDInName(task.NamespaceContainer));
        if (other && units.has(other.Slot)) joined.set(task.Slot, units.get(other.Slot)!);
      }
      for (const slot of this.#slotsOf(service))
        joined.getOrInsert(slot, units.get(slot) ?? all[slot % all.length]!).push({ service, slot });
      this.#addSidecars(service, joined);
    }
  }

  /** Sorted, with those that this plan is about to fill. A service that is scaled to 0 keeps one, so that its data is still there when it returns. */
  #slotsOf({ ID, Spec }: Service): number[] {
    const tasks = [...this.#view.tasksOfService(ID)].filter(({ DesiredState }) => DesiredState !== 'remove');
    const slots = new Set(tasks.map(({ Slot }) => Slot));
    const { Replicated } = Spec!.Mode ?? {};
    for (let slot = Replicated ? 1 : 0; slots.size < (Replicated?.Replicas || 1); slot++) slots.add(slot);
    return [...slots].sort((a, b) => a - b);
  }
}
