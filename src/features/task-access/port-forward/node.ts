import { randomBytes } from 'node:crypto';
import { serviceDefinition } from '../../../model/encoding/rpc.js';
import type { RelayRequest, RelayResponseInit } from '../../../model/types.js';
import { unaryHandler } from '../../../security/grpc-calls.js';
import { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import type { StartNodeFeature } from '../../../worker/tasks/node-feature.js';

/** Enough for the most connections, all stalled. */
const memory_bytes_max = 512 * 1024 * 1024;

/** Starts the relays of port forwards. The daemon itself lacks the capability to enter a task's network namespace. */
export const startPortRelays: StartNodeFeature = ({ nodeID, host }) => {
  if (host?.engineAccess === undefined) return undefined;
  const containers = new ProgramContainers(host.engineAccess, `relay-${nodeID}`, host.log, host.diskReserve);
  const Start = unaryHandler<RelayRequest, RelayResponseInit>(async ({ ContainerID, TaskName, Ports, UsernsMode }) => ({
    ContainerID: await containers.startDetached({
      name: `port-forward-${randomBytes(8).toString('hex')}`,
      program: 'port-relay',
      args: [TaskName, ...Ports.map(String)],
      capabilities: [],
      mounts: [],
      overrides: {
        config: { User: '65534:65534', NetworkDisabled: false },
        hostConfig: { NetworkMode: `container:${ContainerID}`, UsernsMode, Memory: memory_bytes_max },
      },
    }),
  }));
  host.clusterPort.addService(serviceDefinition('PortRelay'), { Start });
  return {};
};
