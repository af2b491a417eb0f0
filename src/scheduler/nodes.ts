import { isActive, isSchedulable } from '../model/node/availability.js';
import { gpuKindOf } from '../model/service/container-options/gpus.js';
import { isFinal } from '../model/task/task-states.js';
import type { GenericResource, Node, Task } from '../model/types.js';
import { type Demand, demandOf, type GenericDemand } from './demand.js';
import { GenericResourcePool } from './generic-resource-pool.js';

/** A node with its free resources, updated while a batch of tasks is placed. */
export class Candidate {
  readonly isSchedulable: boolean;
  /** Active, but not ready. */
  readonly isUnreachable: boolean;
  /** Tasks on the node for which `isDesiredUp` is true, of any service. */
  tasks = 0;
  nanoCPUs: number;
  memory_bytes: number;
  #generic: GenericResourcePool | undefined;
  /** The generic resource that stands for GPUs here; undefined if the node announces none. */
  readonly gpuKind: string | undefined;
  /** Tasks on the node that are to stop: their resources become free once they have. */
  readonly endingTasks: Task[] = [];
  /** Number of tasks by host port: two while a stopping task still has the port of its successor. */
  #hostPorts: Map<string, number> | undefined;

  constructor(
    readonly node: Node,
    readonly index: number,
  ) {
    const resources = node.Description?.Resources;
    this.isSchedulable = isSchedulable(node);
    this.isUnreachable = isActive(node) && !this.isSchedulable;
    this.nanoCPUs = resources?.NanoCPUs ?? 0;
    this.memory_bytes = resources?.MemoryBytes ?? 0;
    this.gpuKind = gpuKindOf(resources?.GenericResources ?? []);
  }

  /** Made when needed: every plan has a candidate for each node. */
  get generic(): GenericResourcePool {
    this.#generic ??= new GenericResourcePool(this.node.Description?.Resources?.GenericResources ?? []);
    return this.#generic;
  }

  /** The share of the node's CPUs or memory that tasks reserve, whichever is larger. */
  get reservedShare(): number {
    const { NanoCPUs = 0, MemoryBytes = 0 } = this.node.Description?.Resources ?? {};
    return Math.max(NanoCPUs && 1 - this.nanoCPUs / NanoCPUs, MemoryBytes && 1 - this.memory_bytes / MemoryBytes);
  }

  hasResources(demand: Demand): boolean {
    const generic = this.#genericDemands(demand);
    return this.#hasCPUsAndMemory(demand) && (generic.length === 0 || this.generic.has(generic));
  }

  /** With the GPUs, unless the service reserves them by their kind as well. */
  #genericDemands({ generic, gpus: count = 0 }: Demand): readonly GenericDemand[] {
    const kind = this.gpuKind;
    if (count === 0 || kind === undefined || generic.some((one) => one.kind === kind)) return generic;
    return [...generic, { kind, count }];
  }

  /** Whether there is room for a task that is on the node already, with the same generic resources. */
  hasRoomFor(task: Task): boolean {
    return this.#hasCPUsAndMemory(demandOf(task.Spec)) && this.generic.hasAll(task.AssignedGenericResources);
  }

  #hasCPUsAndMemory({ nanoCPUs, memory_bytes }: Demand): boolean {
    return (nanoCPUs === 0 || nanoCPUs <= this.nanoCPUs) && (memory_bytes === 0 || memory_bytes <= this.memory_bytes);
  }

  hasHostPorts(demand: Demand): boolean {
    return demand.hostPorts.length === 0 || demand.hostPorts.every((port) => !this.#hostPorts?.has(port));
  }

  /** Reserves the resources of a new task, and returns the generic ones that were chosen. */
  allocate(demand: Demand): GenericResource[] {
    const demands = this.#genericDemands(demand);
    const generic = demands.length === 0 ? [] : this.generic.allocate(demands);
    this.#take(demand, 1);
    this.tasks++;
    return generic;
  }

  /** Counts a task that is on the node already: its resources until it has ended, the task itself while it is desired up. */
  account(task: Task, isUp: boolean): void {
    if (isUp) this.tasks++;
    if (isFinal(task.Status?.State ?? '')) return;
    this.reserve(task);
    if (!isUp) this.endingTasks.push(task);
  }

  /** Counts many tasks that are desired up, by the sum of their reservations. */
  accountSum(sum: { count: number; nanoCPUs: number; memory_bytes: number }): void {
    this.tasks += sum.count;
    this.nanoCPUs -= sum.nanoCPUs;
    this.memory_bytes -= sum.memory_bytes;
  }

  /** One task of that sum is to stop. */
  accountStop(task: Task): void {
    this.tasks--;
    this.endingTasks.push(task);
  }

  reserve(task: Task): void {
    this.#take(demandOf(task.Spec), 1);
    if (task.AssignedGenericResources.length > 0) this.generic.remove(task.AssignedGenericResources);
  }

  unreserve(task: Task): void {
    this.#take(demandOf(task.Spec), -1);
    if (task.AssignedGenericResources.length > 0) this.generic.add(task.AssignedGenericResources);
  }

  #take(demand: Demand, sign: 1 | -1): void {
    this.nanoCPUs -= sign * demand.nanoCPUs;
    this.memory_bytes -= sign * demand.memory_bytes;
    if (demand.hostPorts.length === 0) return;
    this.#hostPorts ??= new Map();
    for (const port of demand.hostPorts) {
      const holders = (this.#hostPorts.get(port) ?? 0) + sign;
      if (holders === 0) this.#hostPorts.delete(port);
      else this.#hostPorts.set(port, holders);
    }
  }
}

/** All nodes of the cluster with their free resources. */
export class NodePool {
  readonly candidates: readonly Candidate[];
  readonly #byID = new Map<string, Candidate>();
  /** Whether tasks that need GPUs run only on nodes that announce them. */
  readonly announcesGPUs: boolean;

  /** `encryptedNetworks`: their ids; only nodes that can encrypt take tasks on them. */
  constructor(
    nodes: Iterable<Node>,
    readonly encryptedNetworks: ReadonlySet<string> = new Set(),
  ) {
    this.candidates = Array.from(nodes, (node, index) => new Candidate(node, index));
    this.announcesGPUs = this.candidates.some(({ gpuKind }) => gpuKind !== undefined);
    for (const candidate of this.candidates) this.#byID.set(candidate.node.ID, candidate);
  }

  get(nodeID: string): Candidate | undefined {
    return this.#byID.get(nodeID);
  }

  /** Ignores tasks without a node, or on a removed one. */
  account(task: Task, isUp: boolean): void {
    if (task.NodeID !== '') this.#byID.get(task.NodeID)?.account(task, isUp);
  }
}
