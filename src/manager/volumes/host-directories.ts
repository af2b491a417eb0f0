import { memoized } from '../../model/collections.js';
import { volumePlacementOf } from '../../model/service/local-volumes.js';
import { isGlobal } from '../../model/service/service-mode.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { HostPath, NodePaths, ServiceSpec, Task } from '../../model/types.js';
import { directoryVolumeName } from '../../model/volume/aliases.js';
import { isDataPath, isPathWithin, labelledDirectoriesOf } from '../../model/volume/directories.js';
import { type HostMount, hostMountsOf, isTemplatedPath, isUnpinned } from '../../model/volume/host-mounts.js';
import { ownPlaceOf, projectPathOf } from '../../model/volume/project-mounts.js';
import { type View, wholeView } from '../../store/view.js';
import { parentOfRemovedService } from './former-parents.js';
import { hasRun } from './replica-data.js';
import { repositoryDirectories } from './repository-directories.js';

/** A host path whose data keeps tasks on its node, under the name that `directoryVolumeName` gives it. It may be a single file. */
export interface DataDirectory {
  path: string;
  /** Shoal also backs it up, copies and moves it. Any other may be too large for that, or belong to the host. */
  isManaged: boolean;
}

const byPath = memoized(({ Paths }: NodePaths) => new Map(Paths.map((one) => [one.Path, one])));

/** Undefined until the node has reported the path. */
export function hostPathOn(view: View, nodeID: string, path: string): HostPath | undefined {
  const reported = wholeView(view).get('NodePaths', nodeID);
  return reported && byPath(reported).get(path);
}

/** What follows from one state. Controllers and status ask for each service many times. */
class Derived {
  readonly kinds = new Map<string, Set<HostPath['Kind'] | undefined>>();
  readonly directories = new WeakMap<ServiceSpec, readonly DataDirectory[]>();
  specsByPath: Record<'mounting' | 'managing', Map<string, ServiceSpec[]>> | undefined;
  repositories: string[] | undefined;
  stacks: Map<string | undefined, ServiceSpec[]> | undefined;

  constructor(readonly index: number) {}
}

const derivedByView = new WeakMap<View, Derived>();

function derivedFrom(view: View): Derived {
  if (derivedByView.get(view)?.index !== view.index) derivedByView.set(view, new Derived(view.index));
  return derivedByView.get(view)!;
}

export function kindsOf(view: View, path: string) {
  const read = () => new Set(Array.from(wholeView(view).list('NodePaths'), (one) => byPath(one).get(path)?.Kind));
  return derivedFrom(view).kinds.getOrInsertComputed(path, read);
}

/** Sockets, devices and configuration files are no data. Any path is, until a node reports otherwise. */
export function mayBeData(view: View, { path, upload }: Pick<HostMount, 'path' | 'upload'>): boolean {
  const kinds = kindsOf(view, path);
  return kinds.has('data-file') || !(upload?.isFile || kinds.has('file') || kinds.has('special'));
}

/** Whether tasks may write data there that only their node has. */
function hasLocalData(view: View, mount: HostMount): boolean {
  const [{ path, isWritable }, kinds] = [mount, kindsOf(view, mount.path)];
  if (!isWritable || !mayBeData(view, mount)) return false;
  if (kinds.has('data-file') || !kinds.has('shared')) return true;
  // A local directory that tasks have used may be the share's export, or other data.
  return [...wholeView(view).list('NodePaths')].some(
    ({ ID }) =>
      hostPathOn(view, ID, path)?.Kind === 'directory' &&
      (view.volumeOn(ID, directoryVolumeName(path)) ||
        [...view.tasksOfNode(ID)].some((task) => hasRun(task) && usesDirectory(task, path))),
  );
}

/** Whether the owner lets a task have whatever its node has at the mount's source. */
export const takesAnyContent = (spec: ServiceSpec, mount: HostMount): boolean =>
  isGlobal(spec.Mode) || volumePlacementOf(spec.Labels) === 'ignore' || isUnpinned(spec, mount);

/** The writable directories that Shoal has created for the stack, and of which each node has its own, as with a global service. */
export const unrecordedProjectMountsOf = (spec: ServiceSpec): HostMount[] =>
  hostMountsOf(spec.TaskTemplate).filter(
    (one) => one.isWritable && takesAnyContent(spec, one) && ownPlaceOf(spec.Labels[stackLabel] ?? '', one.path),
  );

const pinningMountsOf = memoized((spec: ServiceSpec) =>
  hostMountsOf(spec.TaskTemplate).filter((mount) => !takesAnyContent(spec, mount)),
);

/** The other services of the stack that have host mounts. Services without a stack count as one. */
function neighboursOf(view: View, { Name, Labels }: ServiceSpec): ServiceSpec[] {
  const derived = derivedFrom(view);
  derived.stacks ??= Map.groupBy(
    [...view.list('Service')].flatMap(({ Spec }) => (hostMountsOf(Spec?.TaskTemplate)[0] ? Spec! : [])),
    (one) => one.Labels[stackLabel],
  );
  return (derived.stacks.get(Labels[stackLabel]) ?? []).filter((one) => one.Name !== Name);
}

function isInRepository(view: View, path: string): boolean {
  const derived = derivedFrom(view);
  derived.repositories ??= repositoryDirectories(view);
  return derived.repositories.some((repository) => isPathWithin(path, repository));
}

/** What the copier refuses would fail the backups of the service's volumes too. */
export function canBeCopied(view: View, path: string): boolean {
  const isLinked = [...wholeView(view).list('NodePaths')].some((one) => byPath(one).get(path)?.IsLinked);
  // A single file is copied through its parent directory.
  const hasParent = !kindsOf(view, path).has('data-file') || path.lastIndexOf('/') > 0;
  return isDataPath(path) && !isLinked && hasParent && !isInRepository(view, path);
}

const isRecorded = (view: View, path: string) => [...view.volumesNamed(directoryVolumeName(path))].length > 0;

/** Nested mounts of a stack have one, the outermost, so their services stay together. */
export function hostDirectoriesOf(view: View, spec: ServiceSpec | null | undefined): readonly DataDirectory[] {
  if (!spec?.TaskTemplate?.ContainerSpec?.Mounts.length) return [];
  return derivedFrom(view).directories.getOrInsertComputed(spec, () => findDirectories(view, spec));
}

function findDirectories(view: View, spec: ServiceSpec): DataDirectory[] {
  const found = new Map(labelledDirectoriesOf(spec.Labels).map((path) => [path, true]));
  const own = pinningMountsOf(spec).filter(({ path }) => ![...found.keys()].some((one) => isPathWithin(path, one)));
  const specs = own.length === 0 ? [] : [spec, ...neighboursOf(view, spec)];
  const mounts = specs.flatMap((one) => pinningMountsOf(one).map((mount) => ({ mount, labels: one.Labels })));
  const data = mounts.flatMap(({ mount }) => (hasLocalData(view, mount) ? mount.path : []));
  // A read-only view of the host, such as /srv for a backup, must not tie unrelated databases together.
  const roots = mounts
    .filter(({ mount, labels }) => mount.isWritable || projectPathOf(labels, mount.target))
    .sort((a, b) => a.mount.path.length - b.mount.path.length);
  const rootsOf = (path: string) => roots.filter(({ mount }) => isPathWithin(path, mount.path));
  for (const { path } of own) {
    const [inner, ...more] = new Set(data.filter((one) => isPathWithin(one, path)));
    if (inner === undefined && (kindsOf(view, path).has('shared') || !data.some((one) => isPathWithin(path, one))))
      continue;
    const enclosing = rootsOf(rootsOf(path).length === 0 && more.length === 0 ? inner! : path);
    if (enclosing.length === 0) continue;
    const managed = enclosing.find(
      ({ mount, labels }) =>
        labelledDirectoriesOf(labels).includes(mount.path) ||
        (projectPathOf(labels, mount.target) && canBeCopied(view, mount.path)),
    );
    const left = managed && parentOfRemovedService(view, spec, managed.mount.path);
    // A parent that is mounted later must not rename data whose location is on record.
    const recorded = enclosing.findLast(({ mount }) => isRecorded(view, mount.path));
    found.set(left ?? (managed ?? recorded ?? enclosing[0]!).mount.path, managed !== undefined);
  }
  return Array.from(found, ([path, isManaged]) => ({ path, isManaged }));
}

export const managedDirectoriesOf = (view: View, spec: ServiceSpec | null | undefined): string[] =>
  hostDirectoriesOf(view, spec).flatMap(({ path, isManaged }) => (isManaged ? path : []));

/** The services that mount each host path, and those that have it as a managed directory. */
export function specsByPath(view: View) {
  const derived = derivedFrom(view);
  if (derived.specsByPath) return derived.specsByPath;
  const [mounting, managing] = [new Map<string, ServiceSpec[]>(), new Map<string, ServiceSpec[]>()];
  for (const { Spec } of view.list('Service')) {
    for (const { path } of hostMountsOf(Spec?.TaskTemplate)) mounting.getOrInsert(path, []).push(Spec!);
    for (const path of managedDirectoriesOf(view, Spec)) managing.getOrInsert(path, []).push(Spec!);
  }
  derived.specsByPath = { mounting, managing };
  return derived.specsByPath;
}

/** Whether the task mounts the directory, a part of it, or a directory that contains it. */
export const usesDirectory = ({ Spec }: Task, directory: string): boolean =>
  hostMountsOf(Spec).some(({ path }) => isPathWithin(path, directory) || isPathWithin(directory, path));

/** Whether the spec limits the replicas on a node, by a number or by a port. */
export function keepsReplicasApart({ TaskTemplate, EndpointSpec }: ServiceSpec): boolean {
  const hasHostPort = EndpointSpec?.Ports.some(
    ({ PublishMode, PublishedPort }) => PublishMode === 'host' && PublishedPort,
  );
  return Boolean(TaskTemplate?.Placement?.MaxReplicas || hasHostPort);
}

/** Whether a new replica joins the others in the directory, as under Docker Compose. */
export const replicasShare = (spec: ServiceSpec, path: string): boolean =>
  !isTemplatedPath(path) && !keepsReplicasApart(spec);

/** Whether all replicas are meant to have the directory on one node. */
export const usesOneCopy = (spec: ServiceSpec, path: string): boolean =>
  spec.Mode?.Replicated?.Replicas === 1 || replicasShare(spec, path);

export const hasData = (found: HostPath | undefined): boolean =>
  found?.IsLost === false && ['directory', 'data-file'].includes(found.Kind);
