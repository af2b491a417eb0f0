// Services and tasks on three networks, as the name server of a node is told of them: `a`, `b`, and the internal `c`.

import { complete } from '../../../src/model/encoding/codec.js';
import type { NetworkEndpoint, NetworkService } from '../../../src/model/types.js';
import type { NetworkTopology } from '../../../src/network/routes/network-table.js';

const network = (id: string, subnet: string, Internal = false) =>
  complete('Network', {
    ID: id,
    Number: 1,
    Spec: { Name: `${id}-net`, Internal },
    IPAMOptions: { Configs: [{ Subnet: `${subnet}.0/8`, Gateway: `${subnet}.1` }] },
  });
export const task = (TaskID: string, Address: string, more: Partial<NetworkEndpoint> = {}): NetworkEndpoint => ({
  TaskID,
  NodeID: 'n',
  Address,
  Address6: '',
  Serving: true,
  Hostname: '',
  Aliases: [],
  Nameservers: [],
  Name: `web.1.${TaskID}`,
  ContainerID: `${TaskID}00000000000000000000`,
  ...more,
});
export const service = (
  on: string,
  name: string,
  VirtualIP: string,
  ...Endpoints: NetworkEndpoint[]
): NetworkService => ({
  ID: `${on}/${name}`,
  NetworkID: on,
  ServiceID: name,
  ServiceName: name,
  VirtualIP,
  VirtualIP6: '',
  Sticky: false,
  KeepsHttpUntouched: false,
  Endpoints,
});
export const items = (...services: NetworkService[]): NetworkTopology => ({
  peers: new Map(),
  networks: new Map([
    ['a', network('a', '10.0.0')],
    ['b', network('b', '11.0.0')],
    ['c', network('c', '12.0.0', true)],
  ]),
  services: new Map(services.map((one) => [one.ID, one])),
});
