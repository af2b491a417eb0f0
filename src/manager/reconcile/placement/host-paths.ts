import { memoized } from '../../../model/collections.js';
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
  isUnpinned,
  projectDirectoryOf,
} from '../../../model/volume/host-mounts.js';
import type { NodeExclusion } from '../../../scheduler/placement.js';
import type { View } from '../../../store/view.js';
import { mustHaveData } from '../../volumes/emptied-volumes.js';
import {
  type DataDirectory,
  hasData,
  hostDirectoriesOf,
  hostPathOn,
  kindsOf,
  replicasShare,
  takesAnyContent,
  usesDirectory,
  usesOneCopy,
} from '../../volumes/host-directories.js';
import { mayLackFile, unsearchedExclusion } from '../../volumes/host-path-nodes.js';
import { hasRun } from '../../volumes/replica-data.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { parseTime } from '../time.js';
import { takeoverOf } from './compose-takeover.js';

// The engine creates an empty directory for a missing source, so tasks go only to the nodes that have what they mount.

/** Longer than a node takes to report that its inspection has failed. */
const inspection_ms_max = 150_000;

/** What a node must have at a path to get the task. */
interface PathNeed {
  path: string;
  kinds: readonly HostPath['Kind'][];
  /** For messages. */
  noun: string;
  /** The names of the nodes that have it, or had. */
  holders: string[];
  /** Nodes that may lack it. */
  isExempt?(nodeID: string): boolean;
}

const fileKinds = ['file', 'data-file', 'special'] as const;

/** What the nodes' reports of host paths mean for the tasks of a service, in one plan. */
export class HostPathPlacement {
  readonly #view: View;
  readonly #spec: ServiceSpec;
  readonly #nodes: ReadonlyMap<string, Node>;
  readonly #directories: readonly DataDirectory[];
  readonly #needsOf = memoized<TaskSpec, PathNeed[]>((spec) =>
    hostMountsOf(spec).flatMap((mount) => this.#needOf(mount) ?? []),
  );
  /** The service's tasks that have run. */
  readonly #earlier: readonly Task[];
  #unreported: Node[] | undefined;

  constructor(private readonly reconciler: ServiceReconciler) {
    this.#view = reconciler.context.view;
    this.#spec = reconciler.service.Spec!;
    const nodes = nodesSatisfying(this.#view.list('Node'), this.#spec.TaskTemplate);
    this.#nodes = new Map(nodes.map((node) => [node.ID, node]));
    this.#directories = hostDirectoriesOf(this.#view, this.#spec);
    this.#earlier = [...this.#view.tasksOfService(reconciler.service.ID)].filter(hasRun);
  }

  /** Why the task cannot be placed yet. It has no text, which clients would show as an error. */
  awaitedReports(task: Task): Explanation | undefined {
    this.#unreported ??= this.#unreportedNodes();
    const until = (parseTime(task.CreatedAt) ?? this.reconciler.now) + inspection_ms_max;
    if (this.#unreported.length === 0 || until <= this.reconciler.now || task.OneOff) return undefined;
    this.reconciler.wakeAt(until);
    return explained('', reason('host-paths-awaited', {}));
  }

  ambiguitiesOf(spec: TaskSpec): NodeExclusion[] {
    return hostMountsOf(spec).flatMap((mount) => this.#ambiguityOf(mount) ?? []);
  }

  exclusionsOf(spec: TaskSpec): NodeExclusion[] {
    return this.#needsOf(spec).flatMap(({ path, kinds, noun, holders, isExempt }) => {
      const lacking = [...this.#nodes.values()].filter(({ ID }) => {
        if (isExempt?.(ID)) return false;
        const found = hostPathOn(this.#view, ID, path);
        if (found && found.Kind !== 'unknown') return found.IsLost || !kinds.includes(found.Kind);
        if (found && kinds === fileKinds) return false; // its engine will tell
        return !this.#hasRunOn(ID, path);
      });
      if (lacking.length === 0) return [];
      const text = `${noun} ${path}, last seen on ${abbreviatedList(holders)}, was not found on ${abbreviatedNodeList(lacking)}`;
      const why = explained(text, reason('host-path-missing', { path }, lacking));
      return { nodeIDs: new Set(lacking.map(({ ID }) => ID)), why };
    });
  }

  /** The sources that the engine must not create: a report may be out of date. */
  expectedPaths({ Spec, VolumeChangeID }: Task, nodeID: string): HostPath[] {
    return this.#needsOf(Spec!)
      .filter(({ isExempt }) => !isExempt || (!isExempt(nodeID) && !VolumeChangeID))
      .map(({ path }) => hostPathOn(this.#view, nodeID, path) ?? { Path: path, Kind: 'unknown', IsLost: false });
  }

  /** Several nodes have different data, and no record says which is current. The newest may be from an accidental empty start, so the owner chooses. */
  #ambiguityOf(mount: HostMount): NodeExclusion | undefined {
    const { path } = mount;
    const directory = this.#directories.find((one) => isPathWithin(path, one.path));
    if (!directory || !mount.isWritable || takesAnyContent(this.#spec, mount)) return undefined;
    if (!usesOneCopy(this.#spec, path) || takeoverOf(this.reconciler) || this.#homesOf(directory.path))
      return undefined;
    const reportOf = ({ ID }: Node) => hostPathOn(this.#view, ID, path);
    const holders = [...this.#nodes.values()].filter((node) => hasData(reportOf(node)));
    if (new Set(holders.map((node) => reportOf(node)!.Fingerprint)).size < 2)
      return this.#earlier.length > 0 ? undefined : unsearchedExclusion(this.#view, this.#spec, mount, this.#nodes);
    const text = `${path} has different data on ${abbreviatedNodeList(holders)}; choose a node with the placement constraint node.hostname==NAME`;
    return {
      nodeIDs: new Set(this.#nodes.keys()),
      why: explained(text, reason('host-path-ambiguous', { path }, holders)),
    };
  }

  #hasRunOn(nodeID: string, path: string): boolean {
    return this.#earlier.some((task) => task.NodeID === nodeID && usesDirectory(task, path));
  }

  /** Also those that constraints exclude, which may have a file. */
  #unreportedNodes(): Node[] {
    if (this.#view.count('Node') < 2) return [];
    const paths = hostMountsOf(this.#spec.TaskTemplate)
      .filter(({ path, upload }) => !isTemplatedPath(path) && !upload?.isFile)
      .map(({ path }) => path)
      .filter((path) => !this.#earlier.some(({ Spec }) => hostMountsOf(Spec).some((one) => one.path === path)));
    return [...this.#view.list('Node')].filter(
      (node) => node.Status?.State === 'ready' && paths.some((path) => !hostPathOn(this.#view, node.ID, path)),
    );
  }

  #needOf(mount: HostMount): PathNeed | undefined {
    const { path, upload } = mount;
    if (upload?.isFile || isUnpinned(this.#spec, mount)) return undefined;
    const directory = this.#directories.find((one) => isPathWithin(path, one.path));
    const homes = directory && this.#homesOf(directory.path);
    const file = upload ? undefined : this.#need('the file', path, fileKinds, () => true);
    if (file && homes && directory.isManaged && kindsOf(this.#view, directory.path).has('data-file'))
      return usesOneCopy(this.#spec, path)
        ? { ...file, isExempt: (id) => mayLackFile(this.#view, id, path, homes) }
        : file;
    if (homes && directory.isManaged) return path === directory.path ? this.#needAtHomes(path, homes) : undefined;
    if (file || takesAnyContent(this.#spec, mount)) return file;
    if (homes) return this.#needOfLocated(path, homes);
    const content = this.#need('the content of', path, ['directory']);
    // The service works with the empty directory there, and may have a volume on that node.
    const isExempt = (id: string) => this.#hasRunOn(id, path) && hostPathOn(this.#view, id, path)?.Kind === 'empty';
    const project = projectDirectoryOf(this.#spec, mount);
    return (
      this.#need('the shared file system at', path, ['shared']) ??
      (content && { ...content, isExempt }) ??
      // Its owner may have created it with the permissions that the task needs.
      (directory && this.#need('the directory', path, ['empty'], (id) => this.#isAvailable(id, path))) ??
      (project ? this.#need('the project', project, ['directory']) : undefined)
    );
  }

  /** The nodes on record as having the data, which outrank the reports of others. None once it is given up; undefined if no task has had it. */
  #homesOf(path: string): string[] | undefined {
    const name = directoryVolumeName(path);
    const locations = [...this.#view.list('VolumeLocation')].filter(({ Volume }) => Volume === name);
    const users = locations.length > 0 ? locations : this.#earlier.filter((task) => usesDirectory(task, path));
    return users.length === 0 ? undefined : users.map(({ NodeID }) => NodeID).filter((id) => this.#nodes.has(id));
  }

  /** Its node must still have the directory: a disk may not be mounted, or the owner may have moved the data. */
  #needOfLocated(path: string, homes: readonly string[]): PathNeed | undefined {
    if (!replicasShare(this.#spec, path)) return this.#needAtHomes(path, homes);
    if (homes.length === 0)
      return this.#need('the content of', path, ['directory'], (id) => this.#isAvailable(id, path));
    const kinds = homes.map((id) => hostPathOn(this.#view, id, path)?.Kind);
    const expectsContent = kinds.every((kind) => kind === 'directory' || kind === 'missing');
    return expectsContent ? this.#need('the content of', path, ['directory']) : this.#needAtHomes(path, homes);
  }

  /** Only of the nodes that have had content there. With a backup or copy, the task waits on its node instead, and status offers those. */
  #needAtHomes(path: string, homes: readonly string[]): PathNeed | undefined {
    const hadContent = (id: string) =>
      homes.includes(id) &&
      hostPathOn(this.#view, id, path)?.Kind === 'directory' &&
      !mustHaveData(this.#view, this.#view.volumeOn(id, directoryVolumeName(path)));
    const need = this.#need('the content of', path, ['directory'], hadContent);
    return need && { ...need, isExempt: (id) => !hadContent(id) };
  }

  /** For what is worth using, but not worth waiting for. */
  #isAvailable(nodeID: string, path: string): boolean {
    const node = this.#nodes.get(nodeID);
    const isGivenUp = this.#view.volumeOn(nodeID, directoryVolumeName(path))?.IsGivenUp;
    return node !== undefined && isSchedulable(node) && !isGivenUp && !hostPathOn(this.#view, nodeID, path)?.IsLost;
  }

  /** Undefined unless a node that `counts` has reported one of the kinds. By default all count that no constraint excludes, removed ones too. */
  #need(
    noun: string,
    path: string,
    kinds: PathNeed['kinds'],
    counts = (nodeID: string) => this.#nodes.has(nodeID) || !this.#view.get('Node', nodeID),
  ): PathNeed | undefined {
    const holders = [...this.#view.list('NodePaths')]
      .filter(({ ID }) => counts(ID) && kinds.includes(hostPathOn(this.#view, ID, path)?.Kind ?? 'unknown'))
      .map(({ NodeName }) => NodeName);
    return holders.length === 0 ? undefined : { noun, path, kinds, holders: holders.sort() };
  }
}
