import { memoized } from '../../../model/collections.js';
import { levelOf, supportedLevelOf } from '../../../model/feature-level.js';
import { isSchedulable } from '../../../model/node/availability.js';
import { nodesSatisfying } from '../../../model/node/constraints.js';
import { abbreviatedList, abbreviatedNodeList } from '../../../model/node/node-names.js';
import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import type { HostPath, Node, ServiceSpec, Task, TaskSpec } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import {
  type HostMount,
  hostMountsOf,
  isTemplatedPath,
  projectDirectoryOf,
} from '../../../model/volume/host-mounts.js';
import type { NodeExclusion } from '../../../scheduler/placement.js';
import type { View } from '../../../store/view.js';
import {
  type HostDirectory,
  hostDirectoriesOf,
  hostPathOn,
  isPerNode,
  pinsHostPaths,
  usesDirectory,
} from '../../volumes/host-directories.js';
import { hasRun } from '../../volumes/replica-data.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { parseTime } from '../time.js';

// The engine creates an empty directory for a missing source, so tasks go only to the nodes that have what they mount.

/** Longer than a node takes to report that its inspection has failed. A dry run gets no reports. */
const inspection_ms_max = 150_000;

/** What a node must have at a path to get the task. */
interface PathNeed {
  path: string;
  kinds: readonly HostPath['Kind'][];
  /** For messages. */
  noun: string;
  /** The names of the nodes that have it, or had. */
  holders: string[];
}

const fileKinds = ['file', 'data-file', 'special'] as const;

/** What the nodes' reports of host paths mean for the tasks of a service, in one plan. */
class HostPathPlacement {
  readonly #view: View;
  readonly #spec: ServiceSpec;
  readonly #nodes: ReadonlyMap<string, Node>;
  readonly #directories: readonly HostDirectory[];
  readonly #needsOf = memoized((spec: TaskSpec) => hostMountsOf(spec).flatMap((mount) => this.#needOf(mount) ?? []));
  #unreported: Node[] | undefined;

  constructor(private readonly reconciler: ServiceReconciler) {
    this.#view = reconciler.context.view;
    this.#spec = reconciler.service.Spec!;
    const nodes = nodesSatisfying(this.#view.list('Node'), this.#spec.TaskTemplate);
    this.#nodes = new Map(nodes.map((node) => [node.ID, node]));
    this.#directories = hostDirectoriesOf(this.#view, this.#spec);
  }

  /** Why the task cannot be placed yet. It has no text, which clients would show as an error. */
  awaitedReports(task: Task): Explanation | undefined {
    this.#unreported ??= this.#unreportedNodes();
    const until = (parseTime(task.CreatedAt) ?? this.reconciler.now) + inspection_ms_max;
    if (this.#unreported.length === 0 || until <= this.reconciler.now || task.OneOff) return undefined;
    this.reconciler.wakeAt(until);
    return explained('', reason('host-paths-awaited', {}));
  }

  exclusionsOf(spec: TaskSpec): NodeExclusion[] {
    return this.#needsOf(spec).flatMap(({ path, kinds, noun, holders }) => {
      const lacking = [...this.#nodes.values()].filter(({ ID }) => {
        const { Kind = 'unknown', IsLost = false } = hostPathOn(this.#view, ID, path) ?? {};
        return IsLost || !kinds.includes(Kind);
      });
      if (lacking.length === 0) return [];
      const text = `${noun} ${path}, last seen on ${abbreviatedList(holders)}, was not found on ${abbreviatedNodeList(lacking)}`;
      const why = explained(text, reason('host-path-missing', { path }, lacking));
      return { nodeIDs: new Set(lacking.map(({ ID }) => ID)), why };
    });
  }

  /** The sources that the engine must not create: a report may be out of date. */
  expectedPaths(spec: TaskSpec): string[] {
    return this.#needsOf(spec).map(({ path }) => path);
  }

  #unreportedNodes(): Node[] {
    if (this.#nodes.size < 2) return [];
    const earlier = [...this.#view.tasksOfService(this.reconciler.service.ID)].filter(hasRun);
    const paths = hostMountsOf(this.#spec.TaskTemplate)
      .filter(({ path, upload }) => !isTemplatedPath(path) && !upload?.isFile)
      .map(({ path }) => path)
      .filter((path) => !earlier.some((task) => usesDirectory(task, path)));
    return [...this.#nodes.values()].filter(
      (node) =>
        node.Status?.State === 'ready' &&
        supportedLevelOf(node) >= levelOf('host-paths') &&
        paths.some((path) => !hostPathOn(this.#view, node.ID, path)),
    );
  }

  #needOf(mount: HostMount): PathNeed | undefined {
    const { path, upload } = mount;
    const directory = this.#directories.find((one) => isPathWithin(path, one.path));
    const isLocated = directory !== undefined && this.#isLocated(directory.path);
    if (isLocated && directory.isManaged) return undefined; // a move or restore brings it before any report
    const file = upload ? undefined : this.#need('the file', path, fileKinds, fileKinds);
    if (file || isPerNode(this.#spec, mount) || upload?.isFile) return file;
    if (isLocated) return this.#needAtHome(path, directory.path);
    const project = projectDirectoryOf(this.#spec, mount);
    return (
      this.#need('the shared file system at', path, ['shared'], ['shared', 'directory']) ??
      this.#need('the content of', path, ['directory'], ['directory']) ??
      (directory && this.#preparedNeed(path)) ??
      (project ? this.#need('the project', project, ['directory'], ['directory', 'shared']) : undefined)
    );
  }

  /** Whether the location of its data is on record, even as given up. That record outranks what other nodes have. */
  #isLocated(path: string): boolean {
    const name = directoryVolumeName(path);
    return (
      [...this.#view.list('VolumeLocation')].some(({ Volume }) => Volume === name) ||
      [...this.#view.tasksOfService(this.reconciler.service.ID)].some((one) => hasRun(one) && usesDirectory(one, path))
    );
  }

  /** The node that has the data must still have the directory: its disk may not be mounted. */
  #needAtHome(path: string, directory: string): PathNeed | undefined {
    const locations = [...this.#view.list('VolumeLocation')].filter(
      ({ Volume, ServiceName }) => Volume === directoryVolumeName(directory) && ServiceName === this.#spec.Name,
    );
    const hasContent = locations.every(({ NodeID }) => hostPathOn(this.#view, NodeID, path)?.Kind === 'directory');
    if (locations.length === 0 || !hasContent || !replicasShare(this.#spec, directory)) return undefined;
    return this.#need('the content of', path, ['directory'], ['directory']);
  }

  /** Its owner may have created the empty directory with the permissions that the task needs. Nothing waits for that. */
  #preparedNeed(path: string): PathNeed | undefined {
    const isPrepared = (node: Node) => isSchedulable(node) && hostPathOn(this.#view, node.ID, path)?.Kind === 'empty';
    return [...this.#nodes.values()].some(isPrepared)
      ? this.#need('the directory', path, ['empty'], ['empty'])
      : undefined;
  }

  /** Undefined unless a node has reported one of `evidence`. Only for files do the nodes count that the constraints exclude. */
  #need(noun: string, path: string, evidence: PathNeed['kinds'], kinds: PathNeed['kinds']): PathNeed | undefined {
    const holders = [...this.#view.list('NodePaths')]
      .filter(({ ID }) => evidence === fileKinds || this.#nodes.has(ID) || !this.#view.get('Node', ID))
      .filter(({ ID }) => evidence.includes(hostPathOn(this.#view, ID, path)?.Kind ?? 'unknown'))
      .map(({ NodeName }) => NodeName);
    return holders.length === 0 ? undefined : { noun, path, kinds, holders: holders.sort() };
  }
}

/** Whether a new replica joins the others in the directory, as under Docker Compose. Not where the spec keeps replicas apart. */
export function replicasShare({ TaskTemplate, EndpointSpec }: ServiceSpec, path: string): boolean {
  const hasHostPort = EndpointSpec?.Ports.some(
    ({ PublishMode, PublishedPort }) => PublishMode === 'host' && PublishedPort,
  );
  return !isTemplatedPath(path) && !TaskTemplate?.Placement?.MaxReplicas && !hasHostPort;
}

const placementOf = memoized((reconciler: ServiceReconciler) => new HostPathPlacement(reconciler));

/** Undefined where host paths have no say. */
export function hostPathsOf(reconciler: ServiceReconciler): HostPathPlacement | undefined {
  const { Spec } = reconciler.service;
  const hasSay = hostMountsOf(Spec?.TaskTemplate).length > 0 && pinsHostPaths(reconciler.context.view, Spec!.Name);
  return hasSay ? placementOf(reconciler) : undefined;
}
