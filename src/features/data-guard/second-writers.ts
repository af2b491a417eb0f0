import { isDeepStrictEqual } from 'node:util';
import { isRouted } from '../../manager/reconcile/routed-ports.js';
import { keepsReplicasApart } from '../../manager/volumes/host-directories.js';
import { isTemplatedMount } from '../../manager/volumes/task-volumes.js';
import { volumePlacementLabel } from '../../model/service/local-volumes.js';
import { isJob } from '../../model/service/service-mode.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Mount, Service, ServiceSpec } from '../../model/types.js';
import { cleanPath } from '../../model/volume/directories.js';
import { allowsOverlap, haveSameImage, mountsConflict, volumeOverlapLabel } from '../../model/volume/overlap.js';
import { projectPathOf } from '../../model/volume/project-mounts.js';
import { mountsIn } from '../../model/volume/spec-mounts.js';
import type { DataChange, DataLoss } from './data-change.js';
import { nodesWithData, sourceOfMount } from './mount-losses.js';

/**
 * A service that is renamed in its Compose file keeps running under its old name, on the same data. `namedIDs`: the services that the change
 * writes or checks, which in a deployment are those that it has or spares from pruning.
 */
export function renamedWriters(
  { before }: DataChange,
  created: Service,
  namedIDs: readonly string[],
  isFromDocker: boolean,
): DataLoss[] {
  const [spec, stack] = [created.Spec!, stackOf(created)];
  if (stack === '' || isJob(spec.Mode) || allowsOverlap(spec.Labels)) return [];
  const isWrittenByBoth = (mount: Mount) =>
    !mount.ReadOnly && mountsIn(created.Spec).some((own) => !own.ReadOnly && placeOf(own) === placeOf(mount));
  return [...before.list('Service')].flatMap((old): DataLoss | [] => {
    const { Name } = old.Spec!;
    if (stackOf(old) !== stack || namedIDs.includes(old.ID) || !runSameProgram(old.Spec!, spec)) return [];
    const mount = mountsIn(old.Spec).find((one) => isWrittenByBoth(one) && nodesWithData(before, old, one).length > 0);
    if (mount === undefined || isJob(old.Spec!.Mode) || old.Spec!.Mode?.Replicated?.Replicas === 0) return [];
    // Docker's next request may be about the old service. With other variables, an image often plays another role.
    const mayBeSibling = isFromDocker && !isDeepStrictEqual(variablesOf(old.Spec!), variablesOf(spec));
    return {
      services: [spec.Name],
      message: `${spec.Name} and ${Name} run the same program on the data in ${sourceOfMount(mount)}, and two writers can corrupt it`,
      remedy: mayBeSibling ? undefined : `deploy with --prune, which removes ${Name} before ${spec.Name} starts`,
    };
  });
}

/** A project's replicas share their data. Web servers are made for that, but two database servers on one directory destroy it. */
export function addedReplicas({ before, after }: DataChange, old: Service, next: Service): DataLoss[] {
  const [spec, had] = [next.Spec!, old.Spec!.Mode?.Replicated?.Replicas];
  if (!next.Release || had !== 1 || (spec.Mode?.Replicated?.Replicas ?? 0) < 2 || isRouted(after, next)) return [];
  if (volumePlacementLabel.name in spec.Labels || allowsOverlap(spec.Labels) || keepsReplicasApart(spec)) return [];
  const isShared = (mount: Mount) => !mount.ReadOnly && !isTemplatedMount(mount);
  const mount = mountsIn(spec).find((one) => isShared(one) && nodesWithData(before, old, one).length > 0);
  if (mount === undefined) return [];
  return [
    {
      services: [spec.Name],
      message: `the replicas of ${spec.Name} would all write to ${sourceOfMount(mount)}, which corrupts the files of a database`,
      remedy: `leave it at one replica. If the program can share its files, give it the label ${volumePlacementLabel}=shared`,
    },
  ];
}

/** A project that is deployed twice from one directory on a node, such as for staging, has `./data` only once. */
export function writersOfOtherStacks({ before }: DataChange, next: Service): DataLoss[] {
  const { Name, Labels } = next.Spec!;
  const former = before.byName('Service', Name);
  const known = former ? writtenProjectPaths(former).map(sourceOfMount) : [];
  const added = writtenProjectPaths(next).filter((mount) => !known.includes(sourceOfMount(mount)));
  if (added.length === 0 || allowsOverlap(Labels)) return [];
  const writing = (mount: Mount) => ({ source: sourceOfMount(mount), isReadOnly: false });
  return [...before.list('Service')].flatMap((other): DataLoss | [] => {
    if (stackOf(other) === stackOf(next)) return [];
    const mount = writtenProjectPaths(other).find(
      (one) =>
        added.some((own) => mountsConflict(writing(own), writing(one))) && nodesWithData(before, other, one).length > 0,
    );
    if (mount === undefined) return [];
    return {
      services: [Name],
      message: `${Name} and ${other.Spec!.Name} can both write to ${sourceOfMount(mount)}, and two writers can corrupt data`,
      remedy: `give ${Name} a volume of its own, or add :ro if it only reads. If you renamed the stack, first run: shoal stack rm ${stackOf(other)}. To share the path, add ${volumeOverlapLabel}: allow below deploy.labels`,
    };
  });
}

/** Stacks share a path outside their directories, such as `../uploads` or an absolute one, on purpose. */
function writtenProjectPaths(service: Service): Mount[] {
  return mountsIn(service.Spec).filter(({ ReadOnly, Target }) => {
    const path = projectPathOf(service.Spec!.Labels, cleanPath(Target));
    return !ReadOnly && path !== undefined && path.split('/')[0] !== '..';
  });
}

const variablesOf = ({ TaskTemplate }: ServiceSpec) => TaskTemplate?.ContainerSpec?.Env.toSorted();

const placeOf = (mount: Mount) =>
  JSON.stringify([sourceOfMount(mount), mount.VolumeOptions?.Subpath ?? '', cleanPath(mount.Target)]);

function runSameProgram(a: ServiceSpec, b: ServiceSpec): boolean {
  const programOf = ({ Name, TaskTemplate }: ServiceSpec) => {
    const { Image = '', Command, Args } = TaskTemplate?.ContainerSpec ?? {};
    return { image: Image, serviceName: Name, command: JSON.stringify([Command, Args]) };
  };
  return haveSameImage(programOf(a), programOf(b)) && programOf(a).command === programOf(b).command;
}
