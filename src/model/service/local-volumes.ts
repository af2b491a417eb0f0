import type { Mount, TaskSpec } from '../types.js';
import { checkOneOf } from '../validate/check.js';
import { isNamedVolume, requestedStorageOf } from '../volume/storage.js';

/** The label that says how the tasks of a service follow their local volumes. */
export const volumePlacementLabel = 'shoal.volume.placement';

/**
 * `keep`: a replica stays on the node that has its data; one that is new starts anywhere, with volumes of its own. `shared`: a new one goes where the
 * volumes of the others are. `ignore`: tasks start on any node, with empty volumes where those do not exist.
 */
export const volumePlacements = ['keep', 'shared', 'ignore'] as const;
type VolumePlacement = (typeof volumePlacements)[number];

/** A value that a manager of an older release has accepted means the default. */
export function volumePlacementOf(labels: Readonly<Record<string, string>>): VolumePlacement {
  return volumePlacements.find((one) => one === labels[volumePlacementLabel]) ?? 'keep';
}

/** Throws `invalid-argument` on an unknown value. */
export function validateVolumePlacement(where: string, labels: Readonly<Record<string, string>>): void {
  const placement = labels[volumePlacementLabel];
  if (placement !== undefined) checkOneOf(`${where}["${volumePlacementLabel}"]`, placement, volumePlacements);
}

const none: readonly string[] = [];
/** Specs are immutable and shared by the tasks of a service. */
const known = new WeakMap<TaskSpec, readonly string[]>();

/** Names of the volumes whose data exists on one node only, sorted; as in the mounts, where they may be templates. */
export function localVolumesOf(spec: TaskSpec | null): readonly string[] {
  const mounts = spec?.ContainerSpec?.Mounts ?? [];
  if (spec === null || mounts.length === 0) return none;
  let volumes = known.get(spec);
  if (volumes === undefined) {
    volumes = [...new Set(mounts.filter(isLocalVolume).map(({ Source }) => Source))].sort();
    known.set(spec, volumes);
  }
  return volumes;
}

function isLocalVolume(mount: Mount): boolean {
  return isNamedVolume(mount) && requestedStorageOf(mount) === 'local';
}
