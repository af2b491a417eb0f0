import { isLowOnDisk } from '../model/node/disks.js';
import { nodeDisplayName } from '../model/node/node-names.js';
import { type Explanation, explained, reason } from '../model/reasons/reasons.js';
import { namespaceService } from '../model/service/container-options/shared-namespaces.js';
import { type Demand, demandOf } from './demand.js';
import { explainForNode, explainUnplaced } from './explain.js';
import {
  capacityFilters,
  eligibilityFilters,
  exclusionFilters,
  type PlacementFilter,
  placementFilters,
  restartFilters,
} from './filters.js';
import { type NodeClass, staticRequirementsKey } from './node-class.js';
import type { Candidate, NodePool } from './nodes.js';
import {
  BinpackPicker,
  type GroupState,
  HeapPicker,
  type NodePicker,
  preferIfAsGood,
  SharedHeapPicker,
  scoreOf,
} from './pickers.js';
import {
  failuresUntilAvoided,
  type PlacedTask,
  type Placement,
  type PlacementGroup,
  type PlacementRequest,
} from './placement.js';
import { endsAnyway, type Occupant, type Occupants, Preemption } from './preemption.js';
import { spreadOf } from './spread.js';
import { SpreadPicker } from './spread-picker.js';
import {
  explainRestriction,
  type VolumeLocations,
  type VolumeRestriction,
  volumeNodeReason,
} from './volume-locations.js';

/** A group this many times smaller than its class picks from the class's shared heap instead of building its own. */
const smallGroup = 4;

/** What the groups of a batch share, besides the nodes. */
interface BatchState {
  volumes: VolumeLocations;
  occupants: Occupants | undefined;
}

/** Resources that were taken for a task. */
type Room = { chosen: Candidate } & Pick<PlacedTask, 'generic' | 'displaces'>;

/** How a task may take over the room of its predecessor. */
interface Succession {
  /** A node that may take the task although it is not in the class. */
  lowOnDisk?: Candidate | undefined;
  takeRoom?(home: Candidate): Room | undefined;
}

/** Places the tasks of one group, and explains those that get no node. */
export class GroupPlacement implements GroupState {
  readonly #nodePool: NodePool;
  readonly #nodeClass: NodeClass;
  readonly #group: PlacementGroup;
  readonly #volumes: VolumeLocations;
  /** By task id: what its volumes allow. */
  readonly #restrictions = new Map<string, VolumeRestriction>();
  readonly #demand: Demand;
  readonly #capacityFilters: readonly PlacementFilter[];
  readonly #running = new Map<Candidate, number>();
  readonly #leaving = new Map<Candidate, number>();
  readonly #failures = new Map<Candidate, number>();
  readonly #unplaced: PlacementRequest[] = [];
  /** Whether a node will have room, by `awaitsDownNodes`. */
  readonly #expectsRoom = new Map<boolean, boolean>();
  #stopFirstReason: Explanation | undefined;
  readonly #occupants: Occupants | undefined;
  #preemption: Preemption | undefined;
  /** No node of the class has tasks left to displace. */
  #isPreemptionExhausted = false;

  constructor(nodePool: NodePool, nodeClass: NodeClass, group: PlacementGroup, { volumes, occupants }: BatchState) {
    this.#occupants = occupants;
    this.#volumes = volumes;
    this.#nodePool = nodePool;
    this.#nodeClass = nodeClass;
    this.#group = group;
    this.#demand = demandOf(group.spec);
    this.#capacityFilters = capacityFilters(group.spec);
    for (const [nodeID, count] of group.running) this.#countOnNode(this.#running, nodeID, count);
    for (const [nodeID, count] of group.leaving) this.#countOnNode(this.#leaving, nodeID, count);
    for (const [nodeID, count] of group.failures) {
      if (count >= failuresUntilAvoided) this.#countOnNode(this.#failures, nodeID, count);
    }
  }

  get hasUnplaced(): boolean {
    return this.#unplaced.length > 0;
  }

  run(placement: Placement): void {
    const free: PlacementRequest[] = [];
    for (const request of this.#group.requests) {
      const only = this.#onlyNodes(request);
      const home = this.#homeNode(request, only);
      if (home !== undefined) this.#placeTask(request, home, placement);
      else if (only !== undefined) this.#placeTask(request, this.#bestOf(only, request), placement);
      else if (!this.#staysOnFullNode(request, placement)) free.push(request);
    }
    const rest = free.filter((request) => !this.#placeForSidecars(request, placement));
    if (rest.length === 0) return;
    const picker = this.#picker(rest.length);
    for (const request of rest) {
      // Replicas that share their volumes follow the first one.
      const only = this.#onlyNodes(request);
      const chosen = only === undefined ? picker.next(this.#preferredNode(request)) : this.#bestOf(only, request);
      this.#placeTask(request, chosen, placement);
    }
    picker.done();
  }

  /** Explains what is unplaced as of the end of the batch; tasks with the same requirements share one explanation. */
  explainUnplaced(placement: Placement, known: Map<string, Explanation>): void {
    const alone = this.#running.size + this.#leaving.size > 0 ? this.#group.serviceID : '';
    const limit = this.#group.spec.Placement?.MaxReplicas ?? 0;
    const requirements = staticRequirementsKey(this.#group.spec, this.#nodePool);
    const key = JSON.stringify([requirements, this.#demand, limit, alone, this.#group.exclusions ?? []]);
    const common = known.getOrInsertComputed(key, () => this.#explain(undefined));
    for (const request of this.#unplaced) {
      const isFree = this.#onlyNodes(request) === undefined;
      placement.unplaced.set(request.id, isFree ? common : this.#explainRequest(request));
    }
  }

  #explainRequest({ id, targetNodeID }: PlacementRequest): Explanation {
    const restriction = this.#restrictions.get(id);
    const target = this.#nodePool.get(targetNodeID ?? '');
    if (restriction === undefined) return this.#explain(target);
    const [only, ...others] = restriction.candidates;
    const exclusion = this.#group.exclusions?.find(({ nodeIDs }) => nodeIDs.has(only?.node.ID ?? ''));
    if (exclusion !== undefined && others.length === 0) {
      const wayOut = restriction.wayOut(only!.node.ID);
      const text = `waits, because ${wayOut ? `${exclusion.cause ?? exclusion.why.text}; ${wayOut}` : exclusion.why.text}`;
      return explained(text, volumeNodeReason(restriction), ...exclusion.why.reasons);
    }
    return explainRestriction(restriction, (candidate) =>
      target === undefined || target === candidate
        ? this.#explain(candidate)
        : explained(
            `but the service whose namespaces it shares is on ${nodeDisplayName(target.node)}`,
            reason(
              'namespaces',
              { service: namespaceService(this.#group.spec.ContainerSpec?.OptionLabels ?? {}) ?? '' },
              [target.node],
            ),
          ),
    );
  }

  #explain(only: Candidate | undefined): Explanation {
    const { spec, exclusions } = this.#group;
    const filters = [...placementFilters(spec, this.#nodePool), ...exclusionFilters(exclusions)];
    if (only !== undefined) return explainForNode(only, filters, this.#presentOn(only));
    return explainUnplaced(this.#nodePool.candidates, filters, (candidate) => this.#presentOn(candidate));
  }

  fits(candidate: Candidate): boolean {
    const present = this.#presentOn(candidate);
    return this.#capacityFilters.every((filter) => filter.passes(candidate, present));
  }

  runningOn(candidate: Candidate): number {
    return this.#running.get(candidate) ?? 0;
  }

  failuresOn(candidate: Candidate): number {
    return this.#failures.get(candidate) ?? 0;
  }

  occupiedNodes(): Iterable<Candidate> {
    return this.#running.keys();
  }

  #picker(tasks: number): NodePicker {
    const spread = spreadOf(this.#group.spec);
    const { isBinpacked } = this.#group;
    if (spread !== undefined) return new SpreadPicker(this.#nodeClass.spreadOver(spread), this, isBinpacked);
    if (isBinpacked) return new BinpackPicker(this.#nodeClass.candidates, this);
    const touched = tasks + this.#running.size + this.#failures.size;
    if (touched * smallGroup < this.#nodeClass.candidates.length) return new SharedHeapPicker(this.#nodeClass, this);
    return new HeapPicker(this.#nodeClass.candidates, this);
  }

  /** The nodes that the task may go to because of its volumes, or of what it belongs to; undefined: any. */
  #onlyNodes(request: PlacementRequest): readonly Candidate[] | undefined {
    const withData = this.#restrictionOf(request)?.candidates;
    if (request.targetNodeID === undefined) return withData;
    const target = this.#nodePool.get(request.targetNodeID);
    return target === undefined || withData?.includes(target) === false ? [] : [target];
  }

  #restrictionOf({ id, slot = 0 }: PlacementRequest): VolumeRestriction | undefined {
    const { volumes } = this.#group;
    if (volumes === undefined) return undefined;
    const known = this.#restrictions.get(id) ?? this.#volumes.restrictionOf(volumes, slot, this.#nodePool);
    if (known !== undefined) this.#restrictions.set(id, known);
    return known;
  }

  #bestOf(nodes: readonly Candidate[], request: PlacementRequest): Candidate | undefined {
    let best: Candidate | undefined;
    for (const candidate of nodes) {
      if (!this.#nodeClass.has(candidate) || !this.fits(candidate)) continue;
      if (best === undefined || scoreOf(this, candidate) < scoreOf(this, best)) best = candidate;
    }
    const preferred = this.#preferredNode(request);
    const isAllowed = preferred !== undefined && nodes.includes(preferred);
    return best && preferIfAsGood(this, best, isAllowed ? preferred : undefined);
  }

  #preferredNode({ preferredNodeID = '' }: PlacementRequest): Candidate | undefined {
    const preferred = this.#nodePool.get(preferredNodeID);
    return preferred !== undefined && this.#nodeClass.has(preferred) ? preferred : undefined;
  }

  #homeNode(request: PlacementRequest, only: readonly Candidate[] | undefined): Candidate | undefined {
    const isAvoided = (nodeID: string) => (this.#group.failures.get(nodeID) ?? 0) >= failuresUntilAvoided;
    const home = this.#nodePool.get(request.findHomeNodeID?.(isAvoided) ?? '');
    if (home === undefined || only?.includes(home) === false || !this.fits(home)) return undefined;
    return this.#nodeClass.has(home) || home === this.#formerLowDiskNode(request) ? home : undefined;
  }

  /** The node on which the replica ran, if only its low disk keeps it out of the class. It may lack room. */
  #formerLowDiskNode(request: PlacementRequest): Candidate | undefined {
    const former = this.#nodePool.get(request.findFormerNodeID?.() ?? '');
    if (!former || !isLowOnDisk(former.node) || this.#onlyNodes(request)?.includes(former) === false) return undefined;
    const { spec, exclusions } = this.#group;
    const filters = [...restartFilters(spec, this.#nodePool), ...exclusionFilters(exclusions)];
    return filters.every((filter) => !filter.isStatic || filter.passes(former, 0)) ? former : undefined;
  }

  #placeTask(request: PlacementRequest, picked: Candidate | undefined, placement: Placement): void {
    const lowOnDisk = picked ? undefined : this.#formerLowDiskNode(request);
    const chosen = lowOnDisk && this.fits(lowOnDisk) ? lowOnDisk : picked;
    if (chosen !== undefined) {
      const generic = chosen.allocate(this.#demand);
      this.#recordPlaced(request, { chosen, generic }, placement);
      return;
    }
    const awaits = this.#expectsRoomFor(request, lowOnDisk);
    if (awaits) placement.awaitingRoom.add(request.id);
    const isPlaced =
      !awaits &&
      (this.#placeAfterPredecessor(request, placement, { lowOnDisk }) ||
        this.#preempt(request, placement) ||
        this.#placeAfterPredecessor(request, placement, { takeRoom: (home) => this.#preemptBeside(request, home) }));
    if (!isPlaced) this.#unplaced.push(request);
  }

  /** Places the task on a node that suits its sidecars, if they rule out any. Their resources are taken only when they are placed. */
  #placeForSidecars(request: PlacementRequest, placement: Placement): boolean {
    if (!request.sidecars?.length) return false;
    const specs = [this.#group.spec, ...request.sidecars];
    const sumOf = (key: 'nanoCPUs' | 'memory_bytes') => specs.reduce((sum, spec) => sum + demandOf(spec)[key], 0);
    const demand = { ...this.#demand, nanoCPUs: sumOf('nanoCPUs'), memory_bytes: sumOf('memory_bytes') };
    const filters = request.sidecars.flatMap((spec) => eligibilityFilters(spec, this.#nodePool));
    const nodes = this.#onlyNodes(request) ?? this.#nodeClass.candidates;
    const suitable = nodes.filter(
      (one) => one.hasResources(demand) && filters.every((filter) => filter.passes(one, 0)),
    );
    const chosen = suitable.length < nodes.length ? this.#bestOf(suitable, request) : undefined;
    if (chosen !== undefined) this.#placeTask(request, chosen, placement);
    return chosen !== undefined;
  }

  /** With binpack a successor takes over the room of its predecessor, so that an update does not put another node to use. */
  #staysOnFullNode(request: PlacementRequest, placement: Placement): boolean {
    if (!this.#group.isBinpacked || request.startFirst !== undefined) return false;
    const home = this.#nodePool.get(request.replaces?.NodeID ?? '');
    if (home === undefined || this.fits(home) || this.failuresOn(home) > 0) return false;
    return this.#placeAfterPredecessor(request, placement);
  }

  /** Places the task in the room of tasks with a lower priority. */
  #preempt(request: PlacementRequest, placement: Placement): boolean {
    const { priority = 0 } = this.#group;
    if (this.#occupants === undefined || priority <= this.#occupants.lowestPriority()) return false;
    if (this.#isPreemptionExhausted) return false;
    this.#preemption ??= new Preemption(this.#occupants, this, priority);
    const only = this.#onlyNodes(request)?.filter((candidate) => this.#nodeClass.has(candidate));
    const room = this.#preemption.takeRoom(only ?? this.#nodeClass.candidates, this.#demand);
    if (room !== undefined) this.#recordPlaced(request, room, placement);
    else if (only === undefined) this.#isPreemptionExhausted = true;
    return room !== undefined;
  }

  /** For a task that needs both its predecessor's room and that of tasks with a lower priority. */
  #preemptBeside({ replaces }: PlacementRequest, home: Candidate): Room | undefined {
    const preemption = this.#preemption;
    const isEnding = ({ task, priority }: Occupant) => task.ID === replaces?.ID && priority === endsAnyway;
    if (preemption === undefined || this.#occupants?.on(home).some(isEnding)) return undefined; // that was counted already
    preemption.roomChanged(home);
    const room = preemption.takeRoom([home], this.#demand);
    preemption.roomChanged(home);
    return room;
  }

  /** Whether a start-first task will fit beside its predecessor once some task has ended or some node is up again. */
  #expectsRoomFor(request: PlacementRequest, lowOnDisk: Candidate | undefined): boolean {
    if (request.startFirst === undefined) return false;
    if (lowOnDisk && this.#willFitOn(lowOnDisk)) return true;
    const { awaitsDownNodes } = request.startFirst;
    const only = this.#onlyNodes(request);
    if (only !== undefined) return this.#willFitOnSome(only, awaitsDownNodes);
    // Nodes only fill up during a batch.
    return this.#expectsRoom.getOrInsertComputed(awaitsDownNodes, () =>
      this.#willFitOnSome(this.#nodePool.candidates, awaitsDownNodes),
    );
  }

  #willFitOnSome(candidates: readonly Candidate[], awaitsDownNodes: boolean): boolean {
    const { spec, exclusions } = this.#group;
    const filters = [...eligibilityFilters(spec, this.#nodePool), ...exclusionFilters(exclusions)];
    return candidates.some((candidate) => {
      const { endingTasks, isSchedulable, isUnreachable } = candidate;
      if (isSchedulable ? endingTasks.length === 0 : !(awaitsDownNodes && isUnreachable)) return false;
      return filters.every((filter) => filter.passes(candidate, 0)) && this.#willFitOn(candidate);
    });
  }

  /** Whether a task fits once the node's ending tasks are gone. */
  #willFitOn(candidate: Candidate): boolean {
    const { endingTasks } = candidate;
    const own = endingTasks.filter(({ ServiceID }) => ServiceID === this.#group.serviceID).length;
    for (const task of endingTasks) candidate.unreserve(task);
    const fits = this.#capacityFilters.every((filter) => filter.passes(candidate, this.#presentOn(candidate) - own));
    for (const task of endingTasks) candidate.reserve(task);
    return fits;
  }

  /** Places the task on its predecessor's node, with that one's resources; it starts once the predecessor has stopped. */
  #placeAfterPredecessor(
    request: PlacementRequest,
    placement: Placement,
    {
      lowOnDisk,
      takeRoom = (chosen) => (this.fits(chosen) ? { chosen, generic: chosen.allocate(this.#demand) } : undefined),
    }: Succession = {},
  ): boolean {
    const predecessor = request.replaces;
    const candidate = predecessor === undefined ? undefined : this.#nodePool.get(predecessor.NodeID);
    if (predecessor === undefined || candidate === undefined) return false;
    if (candidate !== lowOnDisk && !this.#nodeClass.has(candidate)) return false;
    if (!(this.#onlyNodes(request)?.includes(candidate) ?? true)) return false;
    const stopFirst =
      candidate === lowOnDisk
        ? explainForNode(candidate, this.#capacityFilters, this.#presentOn(candidate))
        : this.#reasonToStopFirst(request);
    const leaving = this.#leaving.get(candidate) ?? 0;
    candidate.unreserve(predecessor);
    this.#leaving.set(candidate, leaving - 1);
    const room = takeRoom(candidate);
    this.#leaving.set(candidate, leaving);
    candidate.reserve(predecessor);
    if (room !== undefined) this.#recordPlaced(request, { ...room, stopFirst }, placement);
    return room !== undefined;
  }

  #reasonToStopFirst(request: PlacementRequest): Explanation {
    const [only] = this.#onlyNodes(request) ?? [];
    if (only !== undefined) return this.#explain(only);
    this.#stopFirstReason ??= this.#explain(undefined);
    return this.#stopFirstReason;
  }

  #recordPlaced(
    request: PlacementRequest,
    { chosen, ...assignment }: { chosen: Candidate } & Omit<PlacedTask, 'nodeID'>,
    placement: Placement,
  ): void {
    this.#preemption?.roomChanged(chosen);
    this.#running.set(chosen, this.runningOn(chosen) + 1);
    placement.placed.set(request.id, { nodeID: chosen.node.ID, ...assignment });
    if (this.#group.volumes) this.#volumes.recordUnit(this.#group.volumes, request.slot ?? 0, chosen, this.#nodePool);
  }

  #presentOn(candidate: Candidate): number {
    return this.runningOn(candidate) + (this.#leaving.get(candidate) ?? 0);
  }

  #countOnNode(counts: Map<Candidate, number>, nodeID: string, count: number): void {
    const candidate = this.#nodePool.get(nodeID);
    if (candidate !== undefined && count > 0) counts.set(candidate, count);
  }
}
