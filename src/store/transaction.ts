import { isDeepStrictEqual } from 'node:util';
import { rulesOf } from '../migrations/store-rules.js';
import { messageOf, outOfSequenceText } from '../model/errors.js';
import { isUnexplainedLoss, wasSilenced } from '../model/node/mass-silence.js';
import { withReturn } from '../model/node/probation.js';
import { ingressPortKeys } from '../model/service/published-ports.js';
import type { Node, Operation, Service, Transaction, TrashedObject } from '../model/types.js';
import { checkFileUnused } from './files-in-use.js';
import { type ObjectKind, type ObjectTypes, objectKinds } from './kinds.js';
import { mergeNodeReport, mergeTaskStatus } from './merge-status.js';
import { allocateNumber, checkNetworkUnused, checkSubnetFree, recordSubnets } from './networks.js';
import { type Rejection, reject, TransactionRejected } from './rejection.js';
import { StagedChanges } from './staged-changes.js';
import type { ObjectTables } from './tables.js';
import { formerCreationOf, trashedObjectOf } from './trashed-objects.js';
import type { ApplyResult, Change } from './view.js';

/**
 * Applies a transaction atomically. The result depends only on the tables and the transaction, so it is the same on every manager. Returns the
 * changes if it was accepted.
 */
export function applyTransaction(
  tables: ObjectTables,
  index: number,
  transaction: Transaction,
): { result: ApplyResult; changes: Change[] } {
  const staged = new StagedChanges(tables);
  for (const [at, operation] of transaction.Operations.entries()) {
    try {
      const trashed = operation.ToTrash ? trashedObjectOf(staged, transaction, operation) : undefined;
      applyOperation(staged, index, transaction.Time, operation);
      if (trashed)
        staged.put(
          'TrashedObject',
          initialisedObject(staged, 'TrashedObject', trashed, index, transaction.Time) as TrashedObject,
        );
    } catch (error) {
      // any other error comes from a malformed transaction, and is the same on every manager
      const rejection: Rejection =
        error instanceof TransactionRejected
          ? error.rejection
          : { code: 'invalid-argument', message: messageOf(error) };
      return { result: { ok: false, ...rejection, operation: at }, changes: [] };
    }
  }
  return { result: { ok: true, index }, changes: staged.commit() };
}

function applyOperation(staged: StagedChanges, index: number, time: string, operation: Operation): void {
  const subject = subjectOf(operation);
  if (operation.Action === 'create') create(staged, index, time, withObject(subject));
  else if (operation.Action === 'update') update(staged, index, time, withObject(subject), operation.ExpectedVersion);
  else if (operation.Action === 'remove') remove(staged, subject, operation.ExpectedVersion);
  else if (operation.Action === 'observe') observe(staged, index, time, withObject(subject));
  else if (operation.Action === 'check') {
    checkVersion(staged, subject, operation.ExpectedVersion);
    matchNodeState(staged, subject, operation.ExpectedNodeState);
  } else {
    reject(
      'invalid-argument',
      `Action: ${JSON.stringify(operation.Action)} is none of create, update, remove, observe, check`,
    );
  }
}

interface Subject {
  kind: ObjectKind;
  id: string;
  object: ObjectTypes[ObjectKind] | undefined;
}

/** The object that the operation carries; undefined when it only names one. */
export function carriedObject(operation: Operation): WithObject | undefined {
  for (const kind of objectKinds) {
    const object = operation[kind];
    if (object) return { kind, id: object.ID, object };
  }
  return undefined;
}

function subjectOf(operation: Operation): Subject {
  const carried = carriedObject(operation);
  if (carried !== undefined) return carried;
  const kind = objectKinds.find((one) => one === operation.Kind);
  if (kind === undefined)
    return reject('invalid-argument', `Kind: ${JSON.stringify(operation.Kind)} is none of ${objectKinds.join(', ')}`);
  return { kind, id: operation.ID, object: undefined };
}

type WithObject = Subject & { object: ObjectTypes[ObjectKind] };

function withObject(subject: Subject): WithObject {
  if (subject.object === undefined)
    return reject('invalid-argument', `${subject.kind}: the operation carries no object`);
  if (subject.id === '') return reject('invalid-argument', `${subject.kind}.ID: must not be empty`);
  return subject as WithObject;
}

function create(staged: StagedChanges, index: number, time: string, { kind, id, object }: WithObject): void {
  if (staged.get(kind, id) !== undefined) reject('name-conflict', `${kind.toLowerCase()} ${id} already exists`);
  checkUnique(staged, kind, object);
  staged.put(kind, initialisedObject(staged, kind, object, index, time));
}

/** A new object with the fields that the store itself sets. */
function initialisedObject(
  staged: StagedChanges,
  kind: ObjectKind,
  object: ObjectTypes[ObjectKind],
  index: number,
  time: string,
): ObjectTypes[ObjectKind] {
  if (kind === 'Task') return initialisedTask(staged, object as ObjectTypes['Task'], index, time);
  const CreatedAt = formerCreationOf(staged, kind, object.ID) ?? time;
  const stamped = { ...object, Version: { Index: index }, CreatedAt, UpdatedAt: time };
  switch (kind) {
    case 'Service':
      return { ...(stamped as Service), SpecVersion: index };
    case 'Node':
      return { ...(stamped as ObjectTypes['Node']), Number: allocateNumber(staged, 'Node') };
    case 'Network':
      checkSubnetFree(staged, stamped as ObjectTypes['Network']);
      recordSubnets(staged, stamped as ObjectTypes['Network']);
      return { ...(stamped as ObjectTypes['Network']), Number: allocateNumber(staged, 'Network') };
    default:
      return stamped;
  }
}

/** Copies the task only once, since most created objects are tasks. */
function initialisedTask(
  staged: StagedChanges,
  task: ObjectTypes['Task'],
  index: number,
  time: string,
): ObjectTypes['Task'] {
  return {
    ...task,
    Version: { Index: index },
    CreatedAt: time,
    UpdatedAt: time,
    Spec: staged.internSpec(task),
    Status: task.Status && { ...task.Status, AppliedAt: time },
    CreatedIndex: index,
  };
}

function update(
  staged: StagedChanges,
  index: number,
  time: string,
  { kind, id, object }: WithObject,
  expected: number | undefined,
): void {
  const before = existing(staged, kind, id);
  matchVersion(before, expected);
  checkUnique(staged, kind, object);
  const after = {
    ...withObservedFields(kind, object, before, index),
    Version: { Index: index },
    CreatedAt: before.CreatedAt,
    UpdatedAt: time,
  };
  staged.put(kind, after);
}

/** The new object with the fields that an update cannot set: observed ones, and those that the store itself derives. */
function withObservedFields(
  kind: ObjectKind,
  object: ObjectTypes[ObjectKind],
  before: ObjectTypes[ObjectKind],
  index: number,
): ObjectTypes[ObjectKind] {
  if (kind === 'Task') {
    const { Status, CreatedIndex } = before as ObjectTypes['Task'];
    return { ...(object as ObjectTypes['Task']), Status, CreatedIndex };
  }
  if (kind === 'Node') {
    const { Description, Status, Number: number, Returns, SilentAt } = before as ObjectTypes['Node'];
    const outages = { ...(Returns && { Returns }), ...(SilentAt !== undefined && { SilentAt }) };
    return { ...(object as ObjectTypes['Node']), Description, Status, Number: number, ...outages };
  }
  if (kind === 'Network')
    return { ...(object as ObjectTypes['Network']), Number: (before as ObjectTypes['Network']).Number };
  if (kind === 'Cluster')
    return withClusterInvariants(object as ObjectTypes['Cluster'], before as ObjectTypes['Cluster']);
  if (kind === 'Service') return withSpecVersion(object as Service, before as Service, index);
  return object;
}

/** The feature level never falls. */
function withClusterInvariants(
  cluster: ObjectTypes['Cluster'],
  before: ObjectTypes['Cluster'],
): ObjectTypes['Cluster'] {
  const FeatureLevel = Math.max(before.FeatureLevel, cluster.FeatureLevel);
  return { ...cluster, LastAllocated: before.LastAllocated, FeatureLevel };
}

/** SpecVersion changes when tasks of the old spec are outdated. */
function withSpecVersion(service: Service, before: Service, index: number): Service {
  const same =
    isDeepStrictEqual(service.Spec?.TaskTemplate, before.Spec?.TaskTemplate) &&
    isDeepStrictEqual(service.Spec?.Networks ?? [], before.Spec?.Networks ?? []) &&
    isDeepStrictEqual(service.Spec?.EndpointSpec?.Ports ?? [], before.Spec?.EndpointSpec?.Ports ?? []);
  return {
    ...service,
    SpecVersion: same ? before.SpecVersion : index,
    PreviousSpecVersion: same ? before.PreviousSpecVersion : before.SpecVersion,
  };
}

function remove(staged: StagedChanges, { kind, id }: Subject, expected: number | undefined): void {
  const before = existing(staged, kind, id);
  matchVersion(before, expected);
  if (kind === 'Secret' || kind === 'Config') checkFileUnused(staged, kind, before as ObjectTypes['Secret' | 'Config']);
  if (kind === 'Network') checkNetworkUnused(staged, id);
  staged.delete(kind, id);
}

/** Merges a report; one about an object that was removed is dropped. */
function observe(staged: StagedChanges, index: number, time: string, { kind, id, object }: WithObject): void {
  const before = staged.get(kind, id);
  if (before === undefined) return;
  let after: ObjectTypes[ObjectKind] | undefined;
  if (kind === 'Task') {
    const reported = (object as ObjectTypes['Task']).Status;
    after = reported === null ? undefined : mergeTaskStatus(before as ObjectTypes['Task'], reported, time);
  } else if (kind === 'Node') {
    const was = before as ObjectTypes['Node'];
    const is = mergeNodeReport(was, object as ObjectTypes['Node'], index);
    after = is && withOutage(staged, was, is, time);
  } else {
    reject('invalid-argument', `observe: a ${kind} has no observed fields`);
  }
  if (after !== undefined) staged.put(kind, after);
}

/** Records that the node has gone down, or is back. */
function withOutage(staged: StagedChanges, was: Node, is: Node, time: string): Node {
  const [from, to] = [was.Status?.State, is.Status?.State];
  const cluster = staged.cluster();
  if (from === 'down' && to === 'ready' && rulesOf(cluster).recordsReturns) {
    const isBlameless = wasSilenced(cluster, was) && !cluster?.MassSilence?.IsSingleNode;
    return { ...is, Returns: withReturn(isBlameless ? undefined : was.Returns, time) };
  }
  if (from === 'down' || to !== 'down' || !rulesOf(cluster).recordsSilence) return is;
  return { ...is, SilentAt: isUnexplainedLoss(is, staged.get('Node', is.Status!.SessionManager)) ? time : '' };
}

function checkVersion(staged: StagedChanges, { kind, id }: Subject, expected: number | undefined): void {
  if (expected === undefined) {
    existing(staged, kind, id);
    return;
  }
  const version = staged.get(kind, id)?.Version?.Index ?? 0;
  if (version !== expected) reject('out-of-sequence', `${kind.toLowerCase()} ${id} changed meanwhile`);
}

function matchNodeState(staged: StagedChanges, { id }: Subject, expected: string): void {
  if (expected !== '' && staged.get('Node', id)?.Status?.State !== expected)
    reject('out-of-sequence', `the state of node ${id} changed meanwhile`);
}

function existing(staged: StagedChanges, kind: ObjectKind, id: string): ObjectTypes[ObjectKind] {
  return staged.get(kind, id) ?? reject('not-found', `${kind.toLowerCase()} ${id} not found`);
}

function matchVersion(before: ObjectTypes[ObjectKind], expected: number | undefined): void {
  if (expected !== undefined && expected !== before.Version?.Index) reject('out-of-sequence', outOfSequenceText);
}

function checkUnique(staged: StagedChanges, kind: ObjectKind, object: ObjectTypes[ObjectKind]): void {
  const nameOwner = staged.ownerOfName(kind, object);
  if (nameOwner !== undefined && nameOwner !== object.ID) {
    reject(
      'name-conflict',
      `rpc error: code = AlreadyExists desc = ${kind === 'Service' ? 'name conflicts with an existing object: ' : ''}${kind.toLowerCase()} ${(object as Service).Spec?.Name ?? ''} already exists`,
    );
  }
  if (kind !== 'Service') return;
  for (const claims of rulesOf(staged.cluster()).claims) claims.checkService?.(staged, object as Service);
  for (const port of ingressPortKeys(object as Service)) {
    const owner = staged.ownerOfPort(port);
    if (owner === undefined || owner === object.ID) continue;
    const number = port.slice(port.indexOf('/') + 1);
    const by = staged.get('Service', owner)?.Spec?.Name;
    const inUse = `rpc error: code = InvalidArgument desc = port '${number}' is already in use by`;
    reject('invalid-argument', `${inUse} service '${by}' (${owner}) as an ingress port`, {
      kind: 'Service',
      ids: [owner],
      messageWithout: `${inUse} another stack as an ingress port`,
    });
  }
}
