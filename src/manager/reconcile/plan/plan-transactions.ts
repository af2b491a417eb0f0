import { asPlannedWrite } from '../../../model/service/background-writes.js';
import { serviceSlotKey } from '../../../model/task/task-names.js';
import { compareCodeUnits } from '../../../model/text.js';
import type {
  Network,
  OperationInit,
  Service,
  Task,
  TaskSpec,
  TaskStatus,
  TransactionInit,
} from '../../../model/types.js';
import { updateIfUnchanged } from '../../replicated-store/optimistic-updates.js';

// While a manager applies an entry it does nothing else, not even answer Raft heartbeats. This many tasks take about 0.2 s, well below the
// shortest election timeout of 1 s.
export const operations_max = 2000;
export const bytes_max = 2 * 2 ** 20;
const taskOverhead_bytes = 300;
const failure_bytes = 60;
const reason_bytes = 200;

/** Approximate size of a task in an entry, without its spec: an entry holds each spec once (src/store/transaction-codec.ts). */
export function taskBytes({ Failures, Status }: Task): number {
  return taskOverhead_bytes + Failures.length * failure_bytes + (Status?.Reasons.length ?? 0) * reason_bytes;
}

/** Changes to an existing task. */
export interface TaskChange {
  task: Task;
  fields: Partial<Task>;
  status?: TaskStatus;
}

export interface PlanContents {
  services: readonly { before: Service; after: Service }[];
  networks: readonly Network[];
  /** By id of a removed task: where its volumes are. */
  volumeLocations: ReadonlyMap<string, readonly OperationInit[]>;
  removed: readonly Task[];
  changes: readonly TaskChange[];
  newTasks: readonly Task[];
  /** By id: services that must not have changed when the plan is committed. */
  checkedServices: ReadonlyMap<string, Service>;
  /** By id: versions that nodes must have when they get tasks. */
  checkedNodes: ReadonlyMap<string, number>;
  /** Approximate size of a spec in an entry. */
  specBytes(spec: TaskSpec): number;
}

/**
 * Divides the plan into transactions, one for each Raft entry, to be committed in this order. Each leaves the cluster consistent if the
 * leader changes after it: an entry has all changes of a slot, and all changes of a service whose object changes.
 */
export function toTransactions(contents: PlanContents, now: number): TransactionInit[] {
  const Time = new Date(now).toISOString();
  const entries = divideIntoEntries(contents).map((entry, at) => ({
    Operations: [
      ...versionChecks(entry, contents),
      ...(at === 0 ? objectUpdates(contents, Time) : []),
      ...entry.removed.flatMap((task) => [removeOperation(task), ...(contents.volumeLocations.get(task.ID) ?? [])]),
      ...entry.changes.flatMap(changeOperations),
      ...entry.newTasks.map((task): OperationInit => ({ Action: 'create', ID: task.ID, Task: task })),
    ],
    Origin: 'reconcile',
    Time,
  }));
  return entries.filter(({ Operations }) => Operations.length > 0);
}

/** Size of the changes in one slot. */
interface SlotChanges {
  tasks: number;
  bytes: number;
  specs: TaskSpec[];
  /** The service object changes as well, so it belongs into the first entry. */
  changesService: boolean;
  /** The node of its newest task. */
  nodeID: string;
}

interface EntryContents {
  removed: Task[];
  changes: TaskChange[];
  newTasks: Task[];
}

function divideIntoEntries({ services, removed, changes, newTasks, specBytes }: PlanContents): EntryContents[] {
  const slots = new Map<string, SlotChanges>();
  const changedServices = new Set(services.map(({ after }) => after.ID));
  const addToSlot = (task: Task, spec: TaskSpec | null) => {
    const changesService = changedServices.has(task.ServiceID);
    const slot = slots.getOrInsert(serviceSlotKey(task), { tasks: 0, bytes: 0, specs: [], changesService, nodeID: '' });
    slot.tasks++;
    slot.bytes += taskBytes(task);
    slot.nodeID = task.NodeID || slot.nodeID;
    if (spec !== null) slot.specs.push(spec);
  };
  for (const task of removed) addToSlot(task, null);
  for (const { task } of changes) addToSlot(task, task.Spec);
  for (const task of newTasks) addToSlot(task, task.Spec);

  const entries: EntryContents[] = [{ removed: [], changes: [], newTasks: [] }];
  const entryOf = new Map<string, EntryContents>();
  const specs = new Set<TaskSpec>();
  let [tasks, bytes] = [0, 0];
  const addToEntry = (key: string, slot: SlotChanges) => {
    entryOf.set(key, entries.at(-1)!);
    tasks += slot.tasks;
    bytes += slot.bytes;
    for (const spec of slot.specs) if (!specs.has(spec)) bytes += specBytes(spec);
    for (const spec of slot.specs) specs.add(spec);
  };
  for (const [key, slot] of slots) if (slot.changesService) addToEntry(key, slot);
  const rest = [...slots].filter(([, { changesService }]) => !changesService);
  if (isGroupedByNode(rest, specBytes)) rest.sort(([, a], [, b]) => compareCodeUnits(a.nodeID, b.nodeID));
  for (const [key, slot] of rest) {
    if (tasks >= operations_max || bytes >= bytes_max) {
      entries.push({ removed: [], changes: [], newTasks: [] });
      specs.clear();
      [tasks, bytes] = [0, 0];
    }
    addToEntry(key, slot);
  }
  for (const task of removed) entryOf.get(serviceSlotKey(task))!.removed.push(task);
  for (const change of changes) entryOf.get(serviceSlotKey(change.task))!.changes.push(change);
  for (const task of newTasks) entryOf.get(serviceSlotKey(task))!.newTasks.push(task);
  return entries;
}

/**
 * Whether a plan of several entries is divided by node. A batch goes to all nodes, so otherwise each entry would cause a small message to and
 * from every node, which is most of what a task costs in a large cluster. Plans of one entry keep their order, and so do plans for many
 * services with large specs: each node has tasks of most of them, so every entry would repeat all the specs.
 */
function isGroupedByNode(slots: readonly [string, SlotChanges][], specBytes: PlanContents['specBytes']): boolean {
  let [tasks, separate_bytes] = [0, 0];
  const specs = new Set<TaskSpec>();
  for (const [, slot] of slots) {
    tasks += slot.tasks;
    for (const spec of slot.specs) {
      separate_bytes += specBytes(spec);
      specs.add(spec);
    }
  }
  if (tasks <= operations_max) return false;
  let shared_bytes = 0;
  for (const spec of specs) shared_bytes += specBytes(spec);
  return shared_bytes <= repeatedSpecs_bytes_max || separate_bytes <= 2 * shared_bytes;
}

const repeatedSpecs_bytes_max = bytes_max / 8;

function versionChecks({ removed, changes, newTasks }: EntryContents, contents: PlanContents): OperationInit[] {
  const checks: OperationInit[] = [];
  const written = new Set(contents.services.map(({ after }) => after.ID));
  const services = new Set<string>();
  for (const { ServiceID } of [...removed, ...changes.map(({ task }) => task), ...newTasks]) services.add(ServiceID);
  for (const ID of services) {
    const service = contents.checkedServices.get(ID);
    if (service === undefined || written.has(ID)) continue;
    checks.push({ Action: 'check', Kind: 'Service', ID, ExpectedVersion: service.Version?.Index ?? 0 });
  }
  const nodes = new Set<string>();
  for (const { fields } of changes) if (fields.NodeID) nodes.add(fields.NodeID);
  for (const { NodeID } of newTasks) if (NodeID !== '') nodes.add(NodeID);
  for (const ID of nodes) {
    const ExpectedVersion = contents.checkedNodes.get(ID);
    if (ExpectedVersion !== undefined) checks.push({ Action: 'check', Kind: 'Node', ID, ExpectedVersion });
  }
  return checks;
}

function objectUpdates({ services, networks }: PlanContents, Time: string): OperationInit[] {
  return [
    ...services.map(({ before, after }) => updateIfUnchanged('Service', asPlannedWrite(before, after, Time))),
    ...networks.map((network) => updateIfUnchanged('Network', network)),
  ];
}

function removeOperation(task: Task): OperationInit {
  return { Action: 'remove', Kind: 'Task', ID: task.ID, ExpectedVersion: task.Version?.Index ?? 0 };
}

function changeOperations({ task, fields, status }: TaskChange): OperationInit[] {
  const operations: OperationInit[] = [];
  if (Object.keys(fields).length > 0) operations.push(updateIfUnchanged('Task', { ...task, ...fields }));
  if (status !== undefined) operations.push({ Action: 'observe', ID: task.ID, Task: { ID: task.ID, Status: status } });
  return operations;
}
