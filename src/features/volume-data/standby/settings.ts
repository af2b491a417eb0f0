import { volumePlacementOf } from '../../../model/service/local-volumes.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import type { Service, VolumeUse } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { volumeDataLabels } from '../labels.js';

export interface StandbySettings {
  copies: number;
  interval_ms: number;
  maxPause_ms: number;
}

export function copiesAskedBy(service: Service | undefined): number {
  const { Labels = {}, Mode = null } = service?.Spec ?? {};
  const copies = volumeDataLabels.copies.read(Labels);
  return copies === 0 || isGlobal(Mode) || volumePlacementOf(Labels) === 'ignore' ? 0 : copies;
}

/** What the services of a group of volumes ask for together: the most copies, the shortest interval, and the shortest pause that one of them names. */
export function standbySettings(view: View, uses: readonly VolumeUse[]): StandbySettings {
  const { interval, maxPause } = volumeDataLabels;
  const services = uses.flatMap(({ ServiceName }) => view.byName('Service', ServiceName) ?? []);
  const asking = services.filter((service) => copiesAskedBy(service) > 0);
  const limiting = services.filter(({ Spec }) => Spec?.Labels[maxPause.name] !== undefined);
  const least = (row: typeof interval, among: Service[]) =>
    among.length === 0 ? row.read({}) : Math.min(...among.map(({ Spec }) => row.read(Spec?.Labels)));
  return {
    copies: Math.max(0, ...asking.map(copiesAskedBy)),
    interval_ms: least(interval, asking),
    maxPause_ms: least(maxPause, limiting),
  };
}
