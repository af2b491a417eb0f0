import { hostDirectoriesOf, hostPathOn, takesAnyContent } from '../../../manager/volumes/host-directories.js';
import { currentData } from '../../../manager/volumes/replica-data.js';
import { isTemplatedMount, namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { nodesSatisfying } from '../../../model/node/constraints.js';
import { abbreviatedNodeList } from '../../../model/node/node-names.js';
import type { HostPath, Recovery, ServiceSpec } from '../../../model/types.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { type HostMount, hostMountsOf, isUnpinned } from '../../../model/volume/host-mounts.js';
import { isExternalVolume } from '../../../model/volume/requests.js';
import type { View } from '../../../store/view.js';
import { directoryNamed } from '../mounts/aliased-volumes.js';
import { isStillLost } from './progress.js';

// What tasks mount that is in no backup, and for which no service is held: placement waits until a node has it.

const hasContent = (path: HostPath | undefined) => !['unknown', 'missing', 'empty'].includes(path?.Kind ?? 'unknown');

const readyNodes = (view: View) => [...view.list('Node')].filter(({ Status }) => Status?.State === 'ready');

const wantedSpecs = (view: View) =>
  [...view.list('Service')].flatMap(({ Spec }) => (!Spec || Spec.Mode?.Replicated?.Replicas === 0 ? [] : Spec));

const restoredPaths = (view: View, { Data }: Recovery) =>
  Data.flatMap(({ Snapshot }) => Snapshot?.Volumes ?? []).flatMap((name) => directoryNamed(view, name) ?? []);

/** Host files and read-only directories that a node has had. Uploads come back with the state. */
function providedPaths(view: View, spec: ServiceSpec): string[] {
  const data = hostDirectoriesOf(view, spec);
  const reportsOf = (path: string) => [...view.list('NodePaths')].map(({ ID }) => hostPathOn(view, ID, path));
  const isNeeded = (mount: HostMount) =>
    reportsOf(mount.path).some(
      (one) => hasContent(one) && !(takesAnyContent(spec, mount) && ['directory', 'shared'].includes(one!.Kind)),
    );
  return hostMountsOf(spec.TaskTemplate)
    .filter(
      (mount) =>
        !mount.upload &&
        !isUnpinned(spec, mount) &&
        !data.some(({ path }) => isPathWithin(mount.path, path)) &&
        isNeeded(mount),
    )
    .map(({ path }) => path);
}

/** Whether a new machine has yet to report paths that it may well have, such as /etc/ssl/certs. */
export function awaitsPathReports(view: View): boolean {
  const paths = wantedSpecs(view).flatMap((spec) => providedPaths(view, spec));
  return readyNodes(view).some((node) => paths.some((path) => !hostPathOn(view, node.ID, path)));
}

/** One step for each host path and external volume that tasks wait for. */
export function missingMountAdvice(view: View, recovery: Recovery): string[] {
  const data = recovery.Data.filter((one) => isStillLost(view, one)).flatMap(({ Volumes }) => Volumes);
  const current = [...currentData(view).values()];
  return wantedSpecs(view).flatMap((spec) => {
    const allowed = nodesSatisfying(readyNodes(view), spec.TaskTemplate);
    const homes = allowed.filter(({ ID }) =>
      current.some((one) => one.nodeID === ID && one.isLocal && one.replica.serviceName === spec.Name),
    );
    const nodes = homes.length > 0 ? homes : allowed;
    const where = nodes.length > 0 ? abbreviatedNodeList(nodes) : 'the new machine';
    const paths = providedPaths(view, spec)
      .filter((path) => !restoredPaths(view, recovery).some((one) => isPathWithin(path, one)))
      .filter((path) => !nodes.some(({ ID }) => hasContent(hostPathOn(view, ID, path))))
      .map(
        (path) =>
          `${spec.Name} needs the host path ${path}, which is in no backup. It starts once that is on ${where}.`,
      );
    const volumes = namedMountsOf(spec.TaskTemplate)
      .filter((mount) => isExternalVolume(mount, spec.Labels) && !isTemplatedMount(mount))
      .filter(({ Source }) => !data.includes(Source) && !nodes.some(({ ID }) => view.volumeOn(ID, Source)))
      .map(
        ({ Source }) =>
          `${spec.Name} needs the external volume ${Source}, which is in no backup. It starts once you create that on ${where}, with its former driver and options.`,
      );
    return [...paths, ...volumes];
  });
}

/** For the read-only mounts that tasks do not wait for, because no node had reported them. */
export function unguardedPathWarnings(view: View, recovery: Recovery): string[] {
  return wantedSpecs(view).flatMap((spec) => {
    const guarded = [
      ...hostDirectoriesOf(view, spec).map(({ path }) => path),
      ...providedPaths(view, spec),
      ...restoredPaths(view, recovery),
    ];
    return hostMountsOf(spec.TaskTemplate)
      .filter(
        ({ path, isWritable, upload }) => !isWritable && !upload && !guarded.some((one) => isPathWithin(path, one)),
      )
      .map(({ path }) => `${spec.Name} mounts the host path ${path}, which is in no backup, and does not wait for it`);
  });
}
