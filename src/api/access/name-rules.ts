import {
  type ClaimingKind,
  ClaimOwners,
  dnsClaimsOf,
  hostnameOfTasks,
  publicDnsClaimsOf,
  reservation_days,
} from '../../manager/access/claims.js';
import { matchesStack } from '../../model/access/roles.js';
import { complete } from '../../model/encoding/codec.js';
import { portsNetwork } from '../../model/network/per-node-networks.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { OperationInit, ServiceSpec } from '../../model/types.js';
import type { HeldClaim } from '../../store/feature-claims.js';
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
  const [owners, claim] = [ClaimOwners.of(view), { Kind: kind, Value: name, use: 'name' }];
  const refuse = (reason: string) =>
    limitedError(
      caller,
      `the ${kind.toLowerCase()} name ${name} ${reason}; choose another name that begins with "${stack}_"`,
    );
  if (hasPrefixOfOthers(caller, view, stack, name) && !owners.isReservedFor(caller.stack, claim))
    throw refuse(ofOtherStack);
  if (kind === 'Network' && nodeNetworks.includes(name)) throw refuse('belongs to the nodes');
  if (hasPrefixOf(stack, name)) return;
  if (owners.belongsToOthers(caller.stack, claim)) throw refuse(takenByOthers);
}

/** Throws `forbidden` if the service would answer to a name that other stacks look up. `kept`: the names that it may keep. */
export function authorizeDnsNames(caller: Caller, view: View, kept: readonly HeldClaim[], spec: ServiceSpec): void {
  for (const [{ Value: name }, reason] of contestedNames(caller, view, kept, spec)) {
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
  const networksOf = (claims: HeldClaim[]) =>
    claims.flatMap(({ Value, networkID }) => (Value === key ? networkID! : []));
  const kept = before?.Spec ? publicDnsClaimsOf(before.Spec, before.PrivateAlias) : [];
  const attached = networksOf(dnsClaimsOf(Spec!));
  // An automatic rollback may return to a network that the service has left.
  const left = before?.PrivateAlias?.NetworkIDs.filter((id) => !attached.includes(id) && view.get('Network', id)) ?? [];
  const NetworkIDs = [...left, ...networksOf([...contestedNames(caller, view, kept, Spec!).keys()])];
  const PrivateAlias = NetworkIDs.length > 0 ? { Name: key || before!.PrivateAlias!.Name, NetworkIDs } : undefined;
  return { ...operation, Service: { ...operation.Service, PrivateAlias } };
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
  kept: readonly HeldClaim[],
  spec: ServiceSpec,
): Map<HeldClaim, string> {
  const owners = ClaimOwners.of(view);
  const stack = spec.Labels[stackLabel] ?? '';
  const contested = new Map<HeldClaim, string>();
  for (const claim of dnsClaimsOf(spec)) {
    const { Value: name, networkID = '' } = claim;
    if (kept.some((one) => one.Value === name && one.networkID === networkID)) continue;
    if ([...owners.stacksOn(networkID)].every((user) => matchesStack(caller.stack, user))) continue;
    if (name.includes('{{')) contested.set(claim, 'may only have plain placeholders, such as {{.Task.Slot}}');
    else if (owners.isReservedFor(caller.stack, claim)) continue;
    else if (name.includes('.')) contested.set(claim, 'has a dot, and would hide that domain from other stacks');
    else if (hasPrefixOfOthers(caller, view, stack, name)) contested.set(claim, ofOtherStack);
    else if (owners.belongsToOthers(caller.stack, claim)) contested.set(claim, takenByOthers);
  }
  return contested;
}
