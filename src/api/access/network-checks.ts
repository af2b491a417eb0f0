import { ClaimOwners, requestedSubnetsOf } from '../../manager/access/claims.js';
import { rightsForNetwork } from '../../manager/access/required-rights.js';
import { matchesStack } from '../../model/access/roles.js';
import { driverOf, isPerNode } from '../../model/network/per-node-networks.js';
import type { Network } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { Caller } from './caller.js';
import { requireRole } from './permissions.js';

/** Applies the table of rules to a new network. Throws `forbidden`. */
export function authorizeNetwork(caller: Caller, view: View, network: Network): void {
  if (network.Spec === null) return;
  const { privileges, rules } = rightsForNetwork(view, caller.stack, network.Spec);
  if (rules.has('driver') && isPerNode(network))
    requireRole(
      caller,
      'admin',
      `creating a network with the driver ${driverOf(network)}, which uses network interfaces of the nodes,`,
    );
  if (rules.has('subnets')) authorizeSubnets(caller, view, network);
  for (const privilege of privileges) requireRole(caller, 'admin', `creating a network with ${privilege}`);
}

/** No node knows what lies behind its router, not even within the address pool. A stack gets back the subnets that it has had. */
function authorizeSubnets(caller: Caller, view: View, network: Network): void {
  const known = [
    ...ClaimOwners.of(view).reserved('subnet', (stack) => caller.stack === '' || matchesStack(caller.stack, stack)),
    ...[...view.list('Network')].flatMap(requestedSubnetsOf), // the store refuses these
  ];
  for (const subnet of requestedSubnetsOf(network).filter((one) => !known.includes(one)))
    requireRole(
      caller,
      'admin',
      `the subnet ${subnet} would reroute these addresses for the nodes and all stacks. Leave it out to get a free subnet. Choosing one`,
    );
}
