import { isDeepStrictEqual } from 'node:util';
import { createClusterNetwork } from '../../../api/networks/networks.js';
import { complete } from '../../../model/encoding/codec.js';
import { driverOf, isPerNode } from '../../../model/network/per-node-networks.js';
import { hasIPv6 } from '../../../model/network/subnets.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { DeployStep, IPAMConfig, Network, NetworkSpec } from '../../../model/types.js';
import type { Rehearsal } from './rehearsal.js';

/** A network is created where it is missing. One that exists cannot be changed, and gets a warning if the stack says otherwise. */
export async function networkStep(
  { api }: Rehearsal,
  stack: string,
  spec: NetworkSpec,
  existing: Network | undefined,
): Promise<DeployStep> {
  const step = { Kind: 'network', Name: spec.Name };
  if (existing === undefined || stackOf(existing) !== stack) {
    const { Id: ID, Warning } = await createClusterNetwork(api, spec);
    return complete('DeployStep', { ...step, Action: 'create', ID, Warnings: Warning ? [Warning] : [] });
  }
  const keys = differingKeys(existing, spec);
  const warning = `network ${spec.Name} stays as it is, and differs from the file in ${keys.join(', ')}: a network cannot be changed. Give it another name, or remove the stack first`;
  const Warnings = keys.length === 0 ? [] : [warning];
  return complete('DeployStep', { ...step, Action: 'none', ID: existing.ID, Warnings });
}

/** As a compose file names them. Addresses that the file leaves open are the cluster's choice. */
function differingKeys(existing: Network, wanted: NetworkSpec): string[] {
  const spec = existing.Spec!;
  const pools = (isPerNode(existing) ? spec : existing).IPAMOptions?.Configs ?? [];
  const hasPool = (pool: IPAMConfig) => {
    const given = Object.fromEntries(Object.entries(pool).filter(([, value]) => Object.keys(value).length > 0));
    return pools.some((one) => isDeepStrictEqual({ ...one, ...given }, one));
  };
  const isSame = {
    driver: driverOf(existing) === driverOf({ Spec: wanted }),
    driver_opts: isDeepStrictEqual(spec.DriverConfiguration?.Options ?? {}, wanted.DriverConfiguration?.Options ?? {}),
    internal: spec.Internal === wanted.Internal,
    attachable: spec.Attachable === wanted.Attachable,
    enable_ipv6: hasIPv6(existing) || !wanted.IPv6Enabled,
    ipam: (wanted.IPAMOptions?.Configs ?? []).every(hasPool),
    labels: isDeepStrictEqual(spec.Labels, wanted.Labels),
  };
  return Object.entries(isSame).flatMap(([key, same]) => (same ? [] : key));
}
