import { isDeepStrictEqual } from 'node:util';
import type { NetworkRequest } from '../../../compose/convert/networks.js';
import type { Network } from '../../../model/api-types.js';
import { objectPath } from '../../base/client/client.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { getIfExists } from './get-if-exists.js';
import { getStackNetworks } from './stack-objects.js';
import type { Step } from './steps.js';

export async function checkExternalNetwork(context: CommandContext, name: string): Promise<void> {
  if (['host', 'bridge', 'none'].includes(name)) return; // exist on every node
  const found = await getIfExists<Network>(context, objectPath('networks', name));
  if (found === undefined) {
    throw new CliError(
      `network ${JSON.stringify(name)} is declared as external, but could not be found. You need to create a swarm-scoped network before the stack is deployed`,
    );
  }
  if (found.Scope === 'swarm') return;
  throw new CliError(
    `network ${JSON.stringify(name)} is declared as external, but it is not in the right scope: ${JSON.stringify(found.Scope ?? '')} instead of "swarm"`,
  );
}

/** Networks are created where they are missing. One that exists cannot be changed, and gets a warning if the file says otherwise. */
export async function networkSteps(
  context: CommandContext,
  stack: string,
  requests: readonly NetworkRequest[],
): Promise<Step[]> {
  const deployed = await getStackNetworks(context, stack);
  return requests.map((body): Step => {
    const { Name: name } = body;
    const existing = deployed.find(({ Name }) => Name === name);
    if (existing === undefined) return { kind: 'network', name, action: 'create', body };
    const keys = differingKeys(existing, body);
    const warning = `network ${name} stays as it is, and differs from the file in ${keys.join(', ')}: a network cannot be changed. Give it another name, or remove the stack first`;
    return { kind: 'network', name, action: 'none', warnings: keys.length === 0 ? [] : [warning] };
  });
}

/** As a compose file names them. Addresses that the file leaves open are the cluster's choice. */
function differingKeys(existing: Network, wanted: NetworkRequest): string[] {
  const pools = existing.IPAM?.Config ?? [];
  const hasPool = (pool: object) => pools.some((one) => isDeepStrictEqual({ ...one, ...pool }, one));
  const isSame = {
    driver: existing.Driver === wanted.Driver,
    driver_opts: isDeepStrictEqual(existing.Options ?? {}, wanted.Options ?? {}),
    internal: !existing.Internal === !wanted.Internal,
    attachable: !existing.Attachable === !wanted.Attachable,
    enable_ipv6: existing.EnableIPv6 === true || !wanted.EnableIPv6,
    ipam: (wanted.IPAM?.Config ?? []).every(hasPool),
    labels: isDeepStrictEqual(existing.Labels ?? {}, wanted.Labels),
  };
  return Object.entries(isSame).flatMap(([key, same]) => (same ? [] : key));
}
