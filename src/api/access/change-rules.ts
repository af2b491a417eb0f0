import { isDeepStrictEqual } from 'node:util';
import * as featureRights from '../../features/rights.js';
import { matchesStack } from '../../model/access/roles.js';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import type { LabelMap } from '../../model/labels/label-row.js';
import { knownLabels } from '../../model/labels/label-table.js';
import { driverOf, isOnNodesLink, isPerNode } from '../../model/network/per-node-networks.js';
import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { dependenciesOf } from '../../model/service/depends-on.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { Network, Node, OperationInit, Secret, Service, ServiceSpec, StackProject } from '../../model/types.js';
import { kinds, type ObjectKind, type ObjectTypes, objectKinds } from '../../store/kinds.js';
import type { View } from '../../store/view.js';
import { withGivenVolumes } from '../services/given-objects.js';
import type { Caller } from './caller.js';
import { addedHostAccess } from './host-access.js';
import { requireRole } from './permissions.js';
import { authorizeCodeChange, authorizeNestedMounts, authorizeProject, withoutOwnMounts } from './project-rules.js';
import { authorizeMounts, authorizeVolumeChange, limitedError, whyNotOwnName } from './volume-rules.js';

/** Throws `forbidden` if the caller may not make a change to the replicated state. `view`: the state before, as it is. */
export function authorizeChange(caller: Caller, view: View, operations: readonly OperationInit[]): void {
  if (caller.role === 'admin') return;
  requireRole(caller, 'operate', 'changing the swarm');
  for (const operation of operations)
    if (operation.Action !== 'check') authorizeOperation(caller, view, operation, operations);
  for (const { Service: given } of operations) {
    const { ID, Spec } = complete('Service', given ?? {});
    const before = view.get('Service', ID)?.Spec;
    if (Spec) for (const authorize of Object.values(featureRights)) authorize(caller, view, before, Spec, operations);
  }
}

function authorizeOperation(caller: Caller, view: View, operation: OperationInit, all: readonly OperationInit[]): void {
  if (operation.Node && operation.Action === 'update') {
    authorizeNodeUpdate(caller, view, complete('Node', operation.Node));
    return;
  }
  if (operation.VolumeLocation) {
    // Of a service whose tasks wait for data that is given up.
    const owner = view.byName('Service', operation.VolumeLocation.ServiceName ?? '');
    if (owner !== undefined) requireStack(caller, view, 'Service', owner);
    return;
  }
  if ((operation.Volume || operation.Kind === 'Volume') && operation.Action !== 'create') {
    authorizeVolumeChange(caller, view, operation);
    return;
  }
  if (operation.Task?.OneOff) {
    const task = complete('Task', operation.Task);
    requireStack(caller, view, 'Task', task);
    if (operation.Action === 'create') authorizeNestedMounts(caller, view, task.Spec, 'running a task with them');
    return;
  }
  const waiting = view.get('Task', operation.Task?.ID ?? '');
  if (waiting?.VolumesWithData && isDeepStrictEqual(operation.Task, { ...waiting, VolumesWithData: undefined })) {
    requireStack(caller, view, 'Task', waiting); // it may start empty
    return;
  }
  const kind = objectKinds.find((one) => operation[one] || operation.Kind === one);
  // Operators wait for lists of snapshots themselves. All other work is ordered by the leader.
  const work = kind === 'VolumeWork' ? (operation.VolumeWork ?? view.get(kind, operation.ID ?? '')) : undefined;
  if (kind === undefined || (kinds[kind].onlyByAdmins && work?.Action !== 'snapshots')) {
    requireRole(caller, 'admin', 'this change');
    return;
  }
  const given = operation[kind];
  const after = given && complete(kind, given);
  const before = view.get(kind, after?.ID || operation.ID || '');
  for (const object of [before, after]) if (object) requireStack(caller, view, kind, object);
  if (operation.Network && isPerNode(after as Network))
    requireRole(
      caller,
      'admin',
      `creating a network with the driver ${driverOf(after as Network)}, which uses network interfaces of the nodes,`,
    );
  if (operation.Secret) authorizeSecretUpdate(caller, view, (before as Secret | undefined)?.Spec?.Name);
  if (operation.Service) authorizeService(caller, view, (before as Service | undefined)?.Spec, after as Service, all);
  if (operation.StackProject) authorizeProject(caller, view, after as StackProject);
}

function requireStack<K extends ObjectKind>(caller: Caller, view: View, kind: K, object: ObjectTypes[K]): void {
  const actual = kinds[kind].stackOf?.(object, (id) => view.get('Service', id)) ?? '';
  if (caller.stack === '' || matchesStack(caller.stack, actual)) return;
  throw limitedError(
    caller,
    `a ${kinds[kind].word} needs the label ${stackLabel} with one of them, not ${JSON.stringify(actual)}`,
  );
}

function authorizeSecretUpdate(caller: Caller, view: View, name: string | undefined): void {
  for (const { row, text } of knownLabels('cluster', view.cluster()?.Spec?.Labels ?? {}))
    if (row.namesAdminSecret && text === name)
      requireRole(caller, 'admin', `changing the secret of the setting ${row}`);
}

function authorizeNodeUpdate(caller: Caller, view: View, after: Node): void {
  const before = view.get('Node', after.ID)?.Spec;
  const Availability = after.Spec?.Availability ?? '';
  if (isDeepStrictEqual({ ...before, Availability }, { ...after.Spec, Availability })) return;
  requireRole(caller, 'admin', 'changing node settings other than availability');
}

function authorizeService(
  caller: Caller,
  view: View,
  before: ServiceSpec | null | undefined,
  { Spec }: Service,
  operations: readonly OperationInit[],
): void {
  if (Spec === null) return;
  const beyondStack = withoutOwnMounts(view, operations, Spec);
  authorizeLabels(caller, before?.Labels ?? {}, beyondStack.Labels);
  const added = addedHostAccess(before, beyondStack) ?? addedLink(view, before, Spec);
  if (added !== undefined)
    requireRole(caller, 'admin', `adding ${added} to a service, which gives access to its node,`);
  if (before) authorizeCodeChange(caller, view, before, Spec);
  if (caller.stack === '') return;
  authorizeMounts(caller, view, withGivenVolumes(view, before), Spec);
  requireOwnNamespaces(caller, view, before, Spec);
  if (!before) requireUnclaimedName(caller, view, Spec.Name);
}

/** The roles that the table of labels asks for. */
function authorizeLabels(caller: Caller, before: LabelMap, after: LabelMap): void {
  for (const { row, name, text } of knownLabels('service', after)) {
    if (row.role === undefined || before[name] === text) continue;
    const change = { given: `${name}=${text}`, value: row.read(after), before: row.read(before) };
    const what = row.guardedChange
      ? row.guardedChange({ ...change, isLimited: caller.stack !== '' })
      : `setting ${change.given}`;
    if (what !== undefined) requireRole(caller, row.role, what);
  }
}

/** A network that would put the service's tasks on a link of their nodes, where they can pose as any machine. */
function addedLink(view: View, before: ServiceSpec | null | undefined, after: ServiceSpec): string | undefined {
  const known = new Set(networkAttachmentsOf(before ?? null).map(({ Target }) => Target));
  const networks = networkAttachmentsOf(after).flatMap(({ Target }) => view.get('Network', Target) ?? []);
  const added = networks.find((network) => !known.has(network.ID) && isOnNodesLink(network));
  return added && `the ${driverOf(added)} network ${added.Spec?.Name}`;
}

/** Tasks may share namespaces and volumes with services of the caller's stacks only, also with those that are created later. */
function requireOwnNamespaces(
  caller: Caller,
  view: View,
  before: ServiceSpec | null | undefined,
  after: ServiceSpec,
): void {
  for (const [label, value] of Object.entries(after.Labels)) {
    const name = namespaceService({ [label]: value });
    if (name === undefined || before?.Labels[label] === value) continue;
    const owner = view.byName('Service', name);
    if (owner !== undefined) requireStack(caller, view, 'Service', owner);
    const reason = owner ? undefined : whyNotOwnName(caller, view, after.Labels[stackLabel] ?? '', name);
    if (reason !== undefined)
      throw new ShoalError('forbidden', `the service ${name} does not belong to the stack: ${reason}`);
  }
}

/** Whoever creates a service that others wait for, or share namespaces with, gets access to their tasks. */
function requireUnclaimedName({ name: token, stack }: Caller, view: View, name: string): void {
  for (const service of view.list('Service')) {
    const labels = service.Spec?.Labels ?? {};
    const isNamed =
      namespaceService(labels) === name || dependenciesOf(labels).some((dependency) => dependency.service === name);
    if (!isNamed || matchesStack(stack, stackOf(service))) continue;
    throw new ShoalError(
      'forbidden',
      `the access token ${token} is limited to the stacks ${stack}, and a service of another stack depends on the name ${name}`,
    );
  }
}
