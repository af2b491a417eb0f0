import {
  type ClaimingKind,
  ClaimOwners,
  dnsClaimsOf,
  hostnameOfTasks,
  reservation_days,
} from '../../manager/access/claims.js';
import { matchesStack } from '../../model/access/roles.js';
import { complete } from '../../model/encoding/codec.js';
import { portsNetwork } from '../../model/network/per-node-networks.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { OperationInit, ServiceSpec } from '../../model/types.js';
import type { ObjectTypes } from '../../store/kinds.js';
import type { View } from '../../store/view.js';
import { hasPrefixOf } from '../volumes/volume-stacks.js';
import type { Caller } from './caller.js';
import { hasPrefixOfOthers, limitedError } from './volume-rules.js';

// The names that a caller who is limited to stacks may take: those of objects, and DNS names on shared networks. No message names another stack.

export const takenByOthers = `is in use outside these stacks, or was in the last ${reservation_days} days`;
const ofOtherStack = 'has the prefix of another stack';

/** An overlay network is a bridge of the same name on each engine. */
const nodeNetworks = ['docker_gwbridge', 'ingress', portsNetwork.name];

/** Throws `forbidden` if a new object would take a name that others rely on. */
export function authorizeName(caller: Caller, view: View, kind: ClaimingKind, object: ObjectTypes[ClaimingKind]): void {
  const [stack, name] = [stackOf(object), object.Spec?.Name ?? ''];
  // With an existing name it replaces an object of the caller, or the store refuses it.
  if (caller.stack === '' || view.byName(kind, name)) return;
  const refuse = (reason: string) =>
    limitedError(
      caller,
      `the ${kind.toLowerCase()} name ${name} ${reason}; choose another name that begins with "${stack}_"`,
    );
  if (hasPrefixOfOthers(caller, view, stack, name)) throw refuse(ofOtherStack);
  if (kind === 'Network' && nodeNetworks.includes(name)) throw refuse('belongs to the nodes');
  if (hasPrefixOf(stack, name)) return;
  if (new ClaimOwners(view).belongsToOthers(caller.stack, { Kind: kind, Value: name })) throw refuse(takenByOthers);
}

/** Throws `forbidden` if the service would answer to a name that other stacks look up. `earlier`: specs whose names it may keep. */
export function authorizeDnsNames(
  caller: Caller,
  view: View,
  earlier: readonly ServiceSpec[],
  spec: ServiceSpec,
): void {
  for (const [name, reason] of contestedNames(caller, view, earlier, spec)) {
    // Engines answer hostnames themselves, so those cannot be private.
    if (name === composeKeyOf(spec) && name !== hostnameOfTasks(spec)) continue;
    throw limitedError(
      caller,
      `on a shared network, the DNS name ${name} ${reason}; rename the service, its alias, hostname or container_name, or ask an admin to add it`,
    );
  }
}

/** Clients make the Compose key of a service an alias on all its networks. If it is somebody else's name there, only the service's own stack resolves it. */
export function withPrivateAlias(operation: OperationInit, caller: Caller, view: View): OperationInit {
  if (!operation.Service?.Spec || caller.stack === '') return operation;
  const { ID, Spec } = complete('Service', operation.Service);
  const before = view.get('Service', ID);
  const key = composeKeyOf(Spec!);
  if (!contestedNames(caller, view, before?.Spec ? [before.Spec] : [], Spec!).has(key)) return operation;
  return { ...operation, Service: { ...operation.Service, PrivateAlias: key } };
}

/** '' if its name has no prefix of its stack. */
function composeKeyOf({ Name, Labels }: ServiceSpec): string {
  const stack = Labels[stackLabel] ?? '';
  return hasPrefixOf(stack, Name) ? Name.slice(stack.length + 1).toLowerCase() : '';
}

/** With the reason for each. A name on any shared network counts, since a client looks it up on all of its networks. */
function contestedNames(
  caller: Caller,
  view: View,
  earlier: readonly ServiceSpec[],
  spec: ServiceSpec,
): Map<string, string> {
  const owners = new ClaimOwners(view);
  const stack = spec.Labels[stackLabel] ?? '';
  const kept = earlier.flatMap(dnsClaimsOf);
  const contested = new Map<string, string>();
  for (const claim of dnsClaimsOf(spec)) {
    const { Value: name, networkID = '' } = claim;
    if (kept.some((one) => one.Value === name && one.networkID === networkID)) continue;
    if ([...owners.stacksOn(networkID)].every((user) => matchesStack(caller.stack, user))) continue;
    if (name.includes('{{')) contested.set(name, 'may only have plain placeholders, such as {{.Task.Slot}}');
    else if (name.includes('.')) contested.set(name, 'has a dot, and would hide that domain from other stacks');
    else if (hasPrefixOfOthers(caller, view, stack, name)) contested.set(name, ofOtherStack);
    else if (owners.belongsToOthers(caller.stack, claim)) contested.set(name, takenByOthers);
  }
  return contested;
}
