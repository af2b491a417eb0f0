import * as features from '../../../features/planning.js';
import { nodesSatisfying } from '../../../model/node/constraints.js';
import { abbreviatedNodeList } from '../../../model/node/node-names.js';
import { explained, reason } from '../../../model/reasons/reasons.js';
import { volumePlacementLabel, volumePlacementOf } from '../../../model/service/local-volumes.js';
import { runsWithoutData } from '../../../model/task/one-off.js';
import type { Mount, Node, Service, Task, TaskSpec, Volume, VolumeDescription } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { labelledDirectoriesOf } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { isSameDriver } from '../../../model/volume/requests.js';
import { isGeneratedName, requestedDriverOf, requestedStorageOf } from '../../../model/volume/storage.js';
import { Candidate, NodePool } from '../../../scheduler/nodes.js';
import type { NodeExclusion, PlacementGroup, PlacementRequest } from '../../../scheduler/placement.js';
import { type Companion, VolumeLocations, type VolumeRequirements } from '../../../scheduler/volume-locations.js';
import { mountsOfCompanions } from '../../volumes/companions.js';
import { mustHaveData } from '../../volumes/emptied-volumes.js';
import { hostDirectoriesOf, keepsReplicasApart, replicasShare, usesDirectory } from '../../volumes/host-directories.js';
import { implicitMounts, keptVolumesOf, leftoversFor, tracksData } from '../../volumes/implicit-mounts.js';
import { nodeOfData, rejoinedNodes } from '../../volumes/rejoined-nodes.js';
import { removedNodes } from '../../volumes/removed-nodes.js';
import {
  currentData,
  dataOfTask,
  hasRun,
  type ReplicaData,
  taskOfData,
  volumeOfData,
  volumesWithCurrentData,
} from '../../volumes/replica-data.js';
import { isTemplatedMount, namedMountsOf, namedVolumesOf } from '../../volumes/task-volumes.js';
import { isSharedByHand, unfitNodes } from '../../volumes/unfit-nodes.js';
import { copiesFor, volumesFor } from '../../volumes/unused-copies.js';
import { nodesBeforeFirstReport, unconfirmedExclusion } from '../../volumes/volume-checks.js';
import type { ReconcileContext } from '../context.js';
import type { FeaturePlanning, RecoveryAdviser } from '../feature-planning.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { mayStillRun } from '../slots/slot.js';
import { isTaskRunning } from '../slots/task-state.js';
import { HostPathPlacement } from './host-paths.js';

export type VolumeGroup = Pick<PlacementGroup, 'requests' | 'volumes' | 'exclusions'>;

/** What volumes mean for the tasks that one plan places. Nothing is looked up before it is needed: most plans place no task with a volume. */
export class VolumePlacement {
  readonly #hostPaths = new Map<ServiceReconciler, HostPathPlacement>();
  readonly #ofCompanions = new Map<Service, VolumeRequirements>();
  #advisers: RecoveryAdviser[] | undefined;
  #companions: ReadonlyMap<string, readonly Mount[]> | undefined;
  #implicit: ReadonlyMap<string, readonly Mount[]> | undefined;
  #data: readonly ReplicaData[] | undefined;
  #dataByUse: Map<string, ReplicaData[]> | undefined;
  #hasUncheckedNodes: boolean | undefined;
  #unreported: readonly Node[] | undefined;
  #withData: ReadonlySet<Volume> | undefined;

  constructor(private readonly context: ReconcileContext) {}

  get implicitMounts(): ReadonlyMap<string, readonly Mount[]> {
    this.#implicit ??= implicitMounts(this.context.view);
    return this.#implicit;
  }

  /** Undefined where host paths have no say. */
  hostPathsOf(reconciler: ServiceReconciler): HostPathPlacement | undefined {
    if (hostMountsOf(reconciler.service.Spec?.TaskTemplate).length === 0) return undefined;
    return this.#hostPaths.getOrInsertComputed(reconciler, () => new HostPathPlacement(reconciler));
  }

  keptVolumes(task: Task, NodeID: string): Mount[] {
    if ((task.OneOff && task.KeptVolumes) || runsWithoutData(task)) return task.KeptVolumes?.Mounts ?? [];
    const implicit = this.implicitMounts.get(task.ServiceName);
    const [{ view }, placed] = [this.context, { ...task, NodeID }];
    return implicit ? keptVolumesOf(view, placed, implicit) : leftoversFor(view, placed);
  }

  /** The requests, grouped by the nodes that their volumes rule out: with templates each slot has volumes of its own. */
  groupsOf(reconciler: ServiceReconciler, spec: TaskSpec, requests: readonly PlacementRequest[]): VolumeGroup[] {
    const mounts = this.#mountsOf(reconciler, spec);
    const unreported = this.#unreportedExclusion(reconciler, mounts);
    if (unreported) return [{ requests, exclusions: [unreported] }];
    if (mounts.length === 0 && !this.hostPathsOf(reconciler)) return [{ requests }];
    const volumes = this.#unitRequirementsOf(reconciler.service, spec);
    if (!mounts.some(isTemplatedMount))
      return [{ requests, volumes, exclusions: this.exclusionsOf(reconciler, spec, 0) }];
    const groups = new Map<string, VolumeGroup & { requests: PlacementRequest[] }>();
    const exclusionsOf = oncePerSlot(JSON.stringify(mounts), (slot) => {
      const exclusions = this.exclusionsOf(reconciler, spec, slot);
      return { exclusions, key: JSON.stringify(exclusions.map(({ nodeIDs, why }) => [why.text, ...nodeIDs])) };
    });
    for (const request of requests) {
      const { exclusions, key } = exclusionsOf(request.slot ?? 0);
      const group = groups.get(key) ?? { requests: [], volumes, exclusions };
      group.requests.push(request);
      groups.set(key, group);
    }
    return [...groups.values()];
  }

  exclusionsOf(reconciler: ServiceReconciler, spec: TaskSpec, slot: number): NodeExclusion[] {
    const { view } = this.context;
    const hasCurrentData = (volume: Volume) => {
      this.#withData ??= volumesWithCurrentData(view, this.#currentData());
      return this.#withData.has(volume);
    };
    const { service } = reconciler;
    this.#hasUncheckedNodes ??= [...view.list('Node')].some(({ VolumeCheck }) => VolumeCheck);
    const mounts = this.#mountsOf(reconciler, spec);
    const hasLocatedData = () =>
      this.#currentData().some(
        (one) => one.isLocal && one.nodeID !== '' && mounts.some(({ Source }) => Source === one.source),
      );
    const ofVolumes = mounts.flatMap((mount) => {
      const volumes = this.#hasUncheckedNodes
        ? volumesFor(view, mount.Source, { serviceName: service.Spec?.Name ?? '', slot })
        : [];
      const unconfirmed = volumes.flatMap((volume) => unconfirmedExclusion(view, volume) ?? []);
      return [...unconfirmed, ...unfitNodes(view, { service, slot, mount, hasCurrentData })];
    });
    const paths = this.hostPathsOf(reconciler);
    if (paths === undefined) return ofVolumes;
    const ambiguities = paths.ambiguitiesOf(spec);
    const needsChoice = ambiguities.length > 0 && !hasLocatedData();
    return [...ofVolumes, ...(needsChoice ? ambiguities : paths.exclusionsOf(spec))];
  }

  /** The volumes of the task that its node is known to have, and that its mounts would not bring back. The node checks that they are still there. */
  expectedVolumes({ service }: ServiceReconciler, task: Task, NodeID: string): string[] {
    const kept = this.keptVolumes(task, NodeID)
      .map(({ Source }) => Source)
      .filter((name) => isGeneratedName(name) || this.context.view.volumeOn(NodeID, name)?.IsUnwritten === false);
    if (namedMountsOf(task.Spec).length === 0 || volumePlacementOf(service.Spec?.Labels ?? {}) === 'ignore')
      return kept;
    return namedVolumesOf(this.context.view, { ...task, NodeID })
      .filter(({ volume, mount, storage }) => {
        if (!volume?.Description) return false;
        return storage === 'local' ? !volume.IsUnwritten : !isSameDriver(volume.Description, requestedDriverOf(mount));
      })
      .map(({ mount }) => mount.Source)
      .concat(kept);
  }

  /** Those of the expected volumes and managed directories that must not be empty when the task starts. */
  volumesWithData(task: Task, nodeID: string, expected: readonly string[]): VolumeDescription[] {
    if (runsWithoutData(task)) return [];
    const { view } = this.context;
    return [...expected, ...(this.implicitMounts.get(task.ServiceName) ?? []).map(({ Source }) => Source)]
      .map((name) => view.volumeOn(nodeID, name))
      .flatMap((volume) => (mustHaveData(view, volume) ? volume.Description! : []));
  }

  /** The nodes that have the data of the slot's unit; none if it has no data. */
  nodesWithData({ service, taskTemplate }: ServiceReconciler, slot: number): Node[] {
    const requirements = this.#unitRequirementsOf(service, taskTemplate);
    if (requirements === undefined) return [];
    const restriction = this.locations().restrictionOf(
      requirements,
      slot,
      new NodePool(this.context.view.list('Node')),
    );
    return restriction?.candidates.map(({ node }) => node) ?? [];
  }

  /** Where the data of all local volumes lies. */
  locations(): VolumeLocations {
    const { view, plan, nodes } = this.context;
    const locations = new VolumeLocations();
    const removed = new Map(removedNodes(view.list('Volume')).map((node) => [node.ID, new Candidate(node, -1)]));
    for (const data of this.#currentData()) {
      const { replica, source, nodeID, isLocal, index } = data;
      const task = taskOfData(view, data);
      const isInUse =
        task !== undefined && isTaskRunning(task) && plan.willBeDesiredUp(task) && nodes.isReachable(nodeID);
      const isAwaited = removed.has(nodeID) && volumeOfData(view, { replica, source, nodeID })?.RemovedNodeName;
      const removedNode = isAwaited ? removed.get(nodeID) : undefined;
      if (isLocal) locations.recordData(replica, source, { nodeID, index, isInUse, removedNode });
    }
    for (const task of view.list('Task')) {
      if (hasRun(task) || !mayStillRun(task, nodes)) continue;
      for (const { replica, source, isLocal } of dataOfTask(view, task))
        if (isLocal) locations.recordPlaced(replica, [source], task.NodeID);
    }
    this.#recordDirectories(locations);
    return locations;
  }

  /** The location of a directory is stored only after a task has run with it, and that task may have crashed by then. */
  #recordDirectories(locations: VolumeLocations): void {
    const { view, nodes, plan } = this.context;
    for (const { ID, Spec } of view.list('Service')) {
      for (const { path } of hostDirectoriesOf(view, Spec)) {
        const name = directoryVolumeName(path);
        for (const task of [...view.tasksOfService(ID)].filter((one) => usesDirectory(one, path))) {
          const [replica, nodeID] = [{ serviceName: task.ServiceName, slot: task.Slot }, task.NodeID];
          const mayRun = mayStillRun(task, nodes);
          const isInUse = mayRun && plan.willBeDesiredUp(task);
          if (hasRun(task)) locations.recordData(replica, name, { nodeID, index: task.CreatedIndex, isInUse });
          else if (mayRun) locations.recordPlaced(replica, [name], nodeID);
        }
      }
    }
  }

  /** Excludes all nodes while one that may have volumes of the service has never reported any. */
  #unreportedExclusion({ service }: ServiceReconciler, mounts: readonly Mount[]): NodeExclusion | undefined {
    const { view } = this.context;
    this.#unreported ??= nodesBeforeFirstReport(view);
    if (this.#unreported.length === 0 || !tracksData(service)) return undefined;
    const usedIDs = new Set([...view.tasksOfService(service.ID)].filter(hasRun).map(({ NodeID }) => NodeID));
    const nodes = this.#unreported.filter(({ ID }) => (usedIDs.size > 0 ? usedIDs.has(ID) : mounts.length > 0));
    if (nodes.length === 0) return undefined;
    return {
      nodeIDs: new Set(Array.from(view.list('Node'), ({ ID }) => ID)),
      why: explained(
        `the volumes of ${abbreviatedNodeList(nodes)} are not known yet`,
        reason('host-paths-awaited', {}, nodes),
      ),
    };
  }

  #currentData(): readonly ReplicaData[] {
    if (this.#data === undefined) {
      const { view } = this.context;
      const rejoined = rejoinedNodes(view);
      this.#data = [...currentData(view).values()].map((one) => ({ ...one, nodeID: nodeOfData(view, one, rejoined) }));
    }
    return this.#data;
  }

  #dataOf(serviceName: string, source: string): readonly ReplicaData[] {
    this.#dataByUse ??= Map.groupBy(this.#currentData(), (data) => `${data.source}/${data.replica.serviceName}`);
    return this.#dataByUse.get(`${source}/${serviceName}`) ?? [];
  }

  /** The named volumes that have a say in where tasks of the service go. */
  #mountsOf({ service }: ServiceReconciler, spec: TaskSpec): Mount[] {
    const { Name = '', Labels = {} } = service.Spec ?? {};
    if (volumePlacementOf(Labels) === 'ignore') return [];
    return [...namedMountsOf(spec), ...this.#indirectMountsOf(Name)];
  }

  #indirectMountsOf(serviceName: string): readonly Mount[] {
    this.#companions ??= mountsOfCompanions(this.context.view, this.implicitMounts);
    return this.#companions.get(serviceName) ?? [];
  }

  /** Undefined if no volume decides where the tasks go. A global service has its own on each node. */
  #unitRequirementsOf(service: Service, spec: TaskSpec): VolumeRequirements | undefined {
    if (!tracksData(service)) return undefined;
    const own = this.#requirementsOf(service, spec);
    const { serviceName } = own;
    const hasSidecarMounts = this.#indirectMountsOf(serviceName).length > 0;
    if (own.volumes.length === 0 && !hasSidecarMounts) return undefined;
    const companionsOf = (slot: number): Companion[] => {
      const unit = this.context.units.unitOf(serviceName, slot);
      return unit
        .filter((one) => tracksData(one.service) && !(one.service.Spec!.Name === serviceName && one.slot === slot))
        .map((one) => {
          const [mainSpec, ownSpec] = [unit[0]!, one].map((member) => member.service.Spec!.TaskTemplate!);
          return {
            requirements: this.#ofCompanions.getOrInsertComputed(one.service, () =>
              this.#requirementsOf(one.service, ownSpec!),
            ),
            slot: one.slot,
            mayRunOn: (node) => nodesSatisfying(nodesSatisfying([node], mainSpec), ownSpec).length > 0,
          };
        });
    };
    return { ...own, companionsOf };
  }

  /** The service's own volumes whose data may lie on one node. */
  #requirementsOf(service: Service, spec: TaskSpec): VolumeRequirements {
    const { view } = this.context;
    const { Name: serviceName = '', Labels = {} } = service.Spec ?? {};
    const mounts = [...namedMountsOf(spec), ...(this.implicitMounts.get(serviceName) ?? [])];
    const asksForLocal = (mount: Mount) => requestedStorageOf(mount) === 'local' && !isSharedByHand(view, mount);
    const local = new Set(mounts.filter(asksForLocal).map(({ Source }) => Source));
    // Whatever the service asks for, its tasks have written to what their nodes had.
    const hasLocalData = (source: string) => this.#dataOf(serviceName, source).some(({ isLocal }) => isLocal);
    const volumes = [...new Set(mounts.map(({ Source }) => Source))].filter(
      (one) => local.has(one) || hasLocalData(one),
    );
    const finderOf = (source: string) =>
      oncePerSlot(source, (slot) => copiesFor(view, source, { serviceName, slot }, spec).map(({ NodeID }) => NodeID));
    const finders = new Map([...local].map((source) => [source, finderOf(source)]));
    const unlabelled = hostDirectoriesOf(view, service.Spec).filter(
      ({ path }) => !labelledDirectoriesOf(Labels).includes(path),
    );
    const directories = new Map(unlabelled.map((one) => [directoryVolumeName(one.path), one]));
    const nodesInCommon = (other: string) =>
      nodesSatisfying(nodesSatisfying(view.list('Node'), spec), view.byName('Service', other)?.Spec?.TaskTemplate);
    const nodesWithCopy = (source: string, slot: number) => finders.get(source)?.(slot) ?? [];
    const sharesAll =
      volumePlacementOf(Labels) === 'shared' || unlabelled.some(({ path }) => replicasShare(service.Spec!, path));
    const shared = volumes.filter(
      (source) =>
        sharesAll || (asksForOneVolume(service, source) && !this.#isSplit(serviceName, source, nodesWithCopy)),
    );
    return {
      serviceName,
      volumes: volumes.sort(),
      isShared: (source) => shared.includes(source),
      isKeptApart: (volume, other) => directories.get(volume)?.isManaged === false && nodesInCommon(other).length === 0,
      displayName: (volume) => directories.get(volume)?.path ?? volume,
      nodesWithCopy,
      wayOut: (source, slot, nodeID) => {
        this.#advisers ??= Object.values<FeaturePlanning>(features).flatMap((one) => one.recoveryAdviser?.(view) ?? []);
        return this.#advisers.flatMap((advise) => advise({ serviceName, slot }, source, nodeID) ?? [])[0];
      },
    };
  }

  /** Whether the replicas have a volume each already, or will find one. A new replica must not become a second writer on one of those. */
  #isSplit(serviceName: string, source: string, nodesWithCopy: (source: string, slot: number) => string[]): boolean {
    const homes = this.#dataOf(serviceName, source)
      .filter(({ isLocal, nodeID }) => isLocal && this.context.view.get('Node', nodeID))
      .map(({ nodeID }) => nodeID);
    return new Set(homes.length > 0 ? homes : nodesWithCopy(source, 1)).size > 1;
  }
}

/** As under Compose, a name means one volume for all replicas of a project's service, unless its file keeps them apart. */
function asksForOneVolume({ Spec, Release }: Service, source: string): boolean {
  if (!Release || Spec!.Labels[volumePlacementLabel.name] !== undefined) return false;
  return !/\{\{[^}]*\.(?:Task|Node)\b/.test(source) && !keepsReplicasApart(Spec!);
}

/** Computes once for each slot, or once for all if the template does not tell them apart: each answer takes a look at every node. */
function oncePerSlot<T>(template: string, compute: (slot: number) => T): (slot: number) => T {
  const known = new Map<number, T>();
  const namesSlot = template.includes('Task');
  return (slot) => {
    const key = namesSlot ? slot : 0;
    if (!known.has(key)) known.set(key, compute(slot));
    return known.get(key)!;
  };
}
