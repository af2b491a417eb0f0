import { isJob } from '../../model/service/service-mode.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Mount, Service, ServiceSpec } from '../../model/types.js';
import { cleanPath } from '../../model/volume/directories.js';
import { allowsOverlap, haveSameImage } from '../../model/volume/overlap.js';
import type { DataChange, DataLoss } from './data-change.js';
import { mountsOfService, nodesWithData, sourceOfMount } from './mount-losses.js';

/**
 * A service that is renamed in its Compose file keeps running under its old name, on the same data. `namedIDs`: the services that the change
 * writes or checks, which in a deployment are those that it has or spares from pruning.
 */
export function secondWritersOf({ before }: DataChange, created: Service, namedIDs: readonly string[]): DataLoss[] {
  const [spec, stack] = [created.Spec!, stackOf(created)];
  if (stack === '' || isJob(spec.Mode) || allowsOverlap(spec.Labels)) return [];
  const isWrittenByBoth = (mount: Mount) =>
    !mount.ReadOnly && mountsOfService(created).some((own) => !own.ReadOnly && placeOf(own) === placeOf(mount));
  return [...before.list('Service')].flatMap((old): DataLoss | [] => {
    const { Name } = old.Spec!;
    if (stackOf(old) !== stack || namedIDs.includes(old.ID) || !runSameProgram(old.Spec!, spec)) return [];
    const mount = mountsOfService(old).find(
      (one) => isWrittenByBoth(one) && nodesWithData(before, old, one).length > 0,
    );
    if (mount === undefined || isJob(old.Spec!.Mode) || old.Spec!.Mode?.Replicated?.Replicas === 0) return [];
    return {
      services: [spec.Name],
      message: `${spec.Name} and ${Name} run the same program on the data in ${sourceOfMount(mount)}, and two writers can corrupt it`,
      remedy: `deploy with --prune, which removes ${Name} before ${spec.Name} starts`,
      isUncertain: true,
    };
  });
}

const placeOf = (mount: Mount) =>
  JSON.stringify([sourceOfMount(mount), mount.VolumeOptions?.Subpath ?? '', cleanPath(mount.Target)]);

function runSameProgram(a: ServiceSpec, b: ServiceSpec): boolean {
  const programOf = ({ Name, TaskTemplate }: ServiceSpec) => {
    const { Image = '', Command, Args } = TaskTemplate?.ContainerSpec ?? {};
    return { image: Image, serviceName: Name, command: JSON.stringify([Command, Args]) };
  };
  return haveSameImage(programOf(a), programOf(b)) && programOf(a).command === programOf(b).command;
}
