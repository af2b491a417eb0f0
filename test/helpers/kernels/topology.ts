import { complete } from '../../../src/model/encoding/codec.js';
import type { NetworkEndpoint, NetworkService, Route } from '../../../src/model/types.js';
import { nodeAddress, webAddress } from './namespace-network.js';

// What managers would send to the nodes of namespace-network.ts.

export const networks = [
  complete('Network', {
    ID: 'app',
    Number: 1,
    Spec: { Name: 'app', IPv6Enabled: true },
    IPAMOptions: {
      Configs: [
        { Subnet: '10.0.1.0/24', Gateway: '10.0.1.1' },
        { Subnet: 'fd00:1::/64', Gateway: 'fd00:1::1' },
      ],
    },
  }),
  complete('Network', {
    ID: 'vault',
    Number: 2,
    Spec: { Name: 'vault', Internal: true, DriverConfiguration: { Options: { encrypted: '' } } },
    IPAMOptions: { Configs: [{ Subnet: '10.0.2.0/24', Gateway: '10.0.2.1' }] },
  }),
];

export const tunnelSubnet = '246.196.0.0/14';
export const virtualIPs = ['10.0.1.200', 'fd00:1::200'] as const;

/** The service with both containers of a network. By default only the one on node 2 serves. */
export function service(
  name: 'app' | 'vault',
  fields: Partial<NetworkService> = {},
  ...ofTasks: Partial<NetworkEndpoint>[]
): NetworkService {
  const isApp = name === 'app';
  return {
    ID: name,
    NetworkID: name,
    ServiceID: name,
    ServiceName: name,
    VirtualIP: isApp ? virtualIPs[0] : '',
    VirtualIP6: isApp ? virtualIPs[1] : '',
    Sticky: false,
    KeepsHttpUntouched: false,
    Endpoints: [1, 2].map((node) => ({
      TaskID: `${name}${node}`,
      NodeID: `node${node}`,
      Address: `10.0.${isApp ? 1 : 2}.${node + 1}`,
      Address6: isApp ? `fd00:1::${node + 1}` : '',
      Serving: node === 2,
      Hostname: '',
      Aliases: [],
      Nameservers: [],
      Name: `${name}.${node}`,
      ContainerID: '',
      ...ofTasks[node - 1],
    })),
    ...fields,
  };
}

/** A published port that leads to the containers webN of these nodes. */
export function route(PublishedPort: number, nodes: readonly number[], fields: Partial<Route> = {}): Route {
  const { Protocol = 'tcp', TargetPort = 80 } = fields;
  return {
    ID: `${Protocol}/${PublishedPort}`,
    ServiceID: 'web',
    ServiceName: 'web',
    Protocol,
    PublishedPort,
    TargetPort,
    Endpoints: nodes.map((node) => ({
      TaskID: `web${node}`,
      NodeID: `node${node}`,
      Host: nodeAddress(node),
      Port: 60_000 + TargetPort,
      ContainerAddress: webAddress,
      LocalOnly: false,
    })),
    UsesSourceNat: false,
    Sticky: false,
    KeepsHttpUntouched: false,
    HostIPs: [],
    TakesBusyPort: false,
    ...fields,
  };
}
