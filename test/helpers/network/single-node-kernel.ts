import type { Logger } from 'winston';
import { systemClock } from '../../../src/model/async/clock.js';
import { KernelNetworks } from '../../../src/network/kernel/kernel-networks.js';
import { systemTools } from '../../../src/network/tools/kernel-tools.js';

/** Sets up the network namespace of this process as the only node of a cluster, ready to publish ports. */
export async function singleNodeKernel(
  nodeID: string,
  address: string,
  log: Logger,
  clock = systemClock,
): Promise<KernelNetworks> {
  const kernel = new KernelNetworks({
    nodeID,
    tools: systemTools,
    ingress: { publishAddress: '', closesKeepAlive: true },
    clock,
    log,
  });
  const self = {
    ID: nodeID,
    Number: 1,
    Address: address,
    DataPathPort: 4789,
    EncryptionEpoch: 0,
    OtherAddresses: [],
    TunnelSubnets: ['100.96.0.0/14'],
  };
  await kernel.apply({ peers: new Map([[self.ID, self]]), networks: new Map(), services: new Map() });
  return kernel;
}
