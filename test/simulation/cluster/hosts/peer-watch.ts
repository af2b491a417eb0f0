import type { Runtime } from '../../../../src/model/runtime.js';
import { PeerWatch } from '../../../../src/network/reachability/peer-watch.js';
import type { Caller } from '../network/call.js';
import type { Ground } from './host.js';

/** Its probes are answered wherever the links pass in both directions. */
export function simulatedPeerWatch({ hosts, links, rpc }: Ground, caller: Caller, runtime: Omit<Runtime, 'random'>) {
  const nameAt = (address: string) => hosts.find(({ ip }) => ip === address.split(':')[0])!.name;
  return new PeerWatch({
    ...runtime,
    nodeID: caller.nodeID,
    hasTunnel: false,
    counters: () => undefined,
    connect: (_, address) => rpc.client('PeerTasks', caller, nameAt(address)),
    send: ({ host }, done) =>
      runtime.clock.after(1, () => {
        if (links.passes(caller.host, nameAt(host)) && links.passes(nameAt(host), caller.host)) done('answered');
      }),
  });
}
