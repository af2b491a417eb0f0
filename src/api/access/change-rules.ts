import { isDeepStrictEqual } from 'node:util';
import * as featureRights from '../../features/rights.js';
import { claimingKinds } from '../../manager/access/claims.js';
import { findCredential } from '../../manager/access/cluster-credentials.js';
import { complete } from '../../model/encoding/codec.js';
import type { Network, Node, OperationInit, Secret, Service, StackProject } from '../../model/types.js';
import { kinds, type ObjectTypes, objectKinds } from '../../store/kinds.js';
import type { View } from '../../store/view.js';
import type { Caller } from './caller.js';
import { authorizeName } from './name-rules.js';
import { authorizeNetwork } from './network-checks.js';
import { requireRole } from './permissions.js';
import { authorizeNestedMounts, authorizeProject } from './project-rules.js';
import { authorizeService, requireStack } from './service-checks.js';
import { authorizeVolumeChange } from './volume-rules.js';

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
  if (operation.Network) authorizeNetwork(caller, view, after as Network);
  if (operation.Secret) authorizeSecretWrite(caller, view, (before ?? after) as Secret);
  if (operation.Service) authorizeService(caller, view, before as Service | undefined, after as Service, all);
  const named = claimingKinds.find((one) => one === kind);
  if (named && after && !before) authorizeName(caller, view, named, after as ObjectTypes[typeof named]);
  if (operation.StackProject) authorizeProject(caller, view, after as StackProject);
}

/** `secret`: as it is stored, or else the new one. */
function authorizeSecretWrite(caller: Caller, view: View, secret: Secret): void {
  const { name, row } = findCredential(view, secret.Spec?.Name) ?? {};
  if (row) requireRole(caller, 'admin', `changing the secret of the setting ${row}`);
  if (name) requireRole(caller, 'admin', `changing the secret ${name} of the cluster's settings`);
}

function authorizeNodeUpdate(caller: Caller, view: View, after: Node): void {
  const before = view.get('Node', after.ID)?.Spec;
  const Availability = after.Spec?.Availability ?? '';
  if (isDeepStrictEqual({ ...before, Availability }, { ...after.Spec, Availability })) return;
  requireRole(caller, 'admin', 'changing node settings other than availability');
}
