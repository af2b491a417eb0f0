import { memoized } from '../collections.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';
import type { Mount, TaskSpec } from '../types.js';
import { isNamedVolume, requestedStorageOf } from '../volume/storage.js';

/**
 * `keep`: a replica stays on the node that has its data; one that is new starts anywhere, with volumes of its own. `shared`: a new one goes where the
 * volumes of the others are. `ignore`: tasks start on any node, with empty volumes where those do not exist. Without the label, the replicas of a
 * project share their named volumes (manager/reconcile/placement/volumes.ts).
 */
export const volumePlacementLabel = labelRow('shoal.volume.placement', oneOf('keep', 'shared', 'ignore'), {
  flag: 'volume-placement',
  help: 'Placement of tasks with local volumes: "keep" runs each replica on the node with its data, "shared" also puts new replicas there (as in a project without this label), "ignore" uses any node',
  default: 'keep',
  guide: 'volumes.md',
});

export const volumePlacementOf = volumePlacementLabel.read;

export const volumeLossLabel = labelRow('shoal.volume.on-loss', oneOf('wait', 'start-empty'), {
  on: 'cluster',
  flag: 'volume-on-loss',
  default: 'wait',
  help: 'What tasks do when their volume or its node is removed: "wait" for data that may be recovered, or "start-empty" and give up the data',
  guide: 'disaster-recovery.md',
});

const none: readonly string[] = [];
/** Specs are immutable and shared by the tasks of a service. */
const knownVolumes = memoized(({ ContainerSpec }: TaskSpec) =>
  [...new Set(ContainerSpec?.Mounts.filter(isLocalVolume).map(({ Source }) => Source))].sort(),
);

/** Names of the volumes whose data exists on one node only, sorted; as in the mounts, where they may be templates. */
export function localVolumesOf(spec: TaskSpec | null): readonly string[] {
  return spec?.ContainerSpec?.Mounts?.length ? knownVolumes(spec) : none;
}

function isLocalVolume(mount: Mount): boolean {
  return isNamedVolume(mount) && requestedStorageOf(mount) === 'local';
}
