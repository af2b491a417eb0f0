import { isJob } from '../../model/service/service-mode.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Mount, Service, ServiceSpec } from '../../model/types.js';
import { cleanPath } from '../../model/volume/directories.js';
import { allowsOverlap, haveSameImage } from '../../model/volume/overlap.js';
import { projectPathOf } from '../../model/volume/project-mounts.js';
import type { DataChange, DataLoss } from './data-change.js';
import { mountsOfService, nodesWithData, sourceOfMount } from './mount-losses.js';

/**
 * Finds the services on whose data a new one would write by mistake. One that is renamed in its Compose file keeps running under its old name, and
 * a project that is deployed twice from a directory on a node has `./data` once. `namedIDs`: the services that the change writes or checks, which
 * in a deployment are those that it has or spares from pruning.
 */
export function secondWritersOf({ before }: DataChange, created: Service, namedIDs: readonly string[]): DataLoss[] {
  const [spec, stack] = [created.Spec!, stackOf(created)];
  if (stack === '' || isJob(spec.Mode) || allowsOverlap(spec.Labels)) return [];
  const isWrittenByBoth = (mount: Mount) =>
    !mount.ReadOnly && mountsOfService(created).some((own) => !own.ReadOnly && placeOf(own) === placeOf(mount));
  return [...before.list('Service')].flatMap((old): DataLoss | [] => {
    const { Name, Mode } = old.Spec!;
    if (namedIDs.includes(old.ID) || isJob(Mode) || Mode?.Replicated?.Replicas === 0) return [];
    const isOfStack = stackOf(old) === stack;
    const isSuspect = (mount: Mount) =>
      isOfStack ? runSameProgram(old.Spec!, spec) : isProjectPath(old.Spec!, mount) && isProjectPath(spec, mount);
    const mount = mountsOfService(old).find(
      (one) => isWrittenByBoth(one) && isSuspect(one) && nodesWithData(before, old, one).length > 0,
    );
    if (mount === undefined) return [];
    const [overlap, remedy] = isOfStack
      ? ['run the same program on the data', `deploy with --prune, which removes ${Name} before ${spec.Name} starts`]
      : ['both write to the data', `give ${spec.Name} a volume of its own, or deploy ${stack} from another directory`];
    return {
      services: [spec.Name],
      message: `${spec.Name} and ${Name} ${overlap} in ${sourceOfMount(mount)}, and two writers can corrupt it`,
      remedy,
      isUncertain: true,
    };
  });
}

const placeOf = (mount: Mount) =>
  JSON.stringify([sourceOfMount(mount), mount.VolumeOptions?.Subpath ?? '', cleanPath(mount.Target)]);

/** Stacks share a path outside their directories, such as `../uploads` or an absolute one, on purpose. */
function isProjectPath({ Labels }: ServiceSpec, { Target }: Mount): boolean {
  const path = projectPathOf(Labels, cleanPath(Target));
  return path !== undefined && path.split('/')[0] !== '..';
}

function runSameProgram(a: ServiceSpec, b: ServiceSpec): boolean {
  const programOf = ({ Name, TaskTemplate }: ServiceSpec) => {
    const { Image = '', Command, Args } = TaskTemplate?.ContainerSpec ?? {};
    return { image: Image, serviceName: Name, command: JSON.stringify([Command, Args]) };
  };
  return haveSameImage(programOf(a), programOf(b)) && programOf(a).command === programOf(b).command;
}
