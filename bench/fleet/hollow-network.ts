import type { Route } from '../../src/model/types.js';
import type { DataPlane } from '../../src/network/data-plane.js';
import { DnsRecords } from '../../src/network/dns/dns-records.js';
import type { KernelNetworks } from '../../src/network/kernel/kernel-networks.js';
import type { NetworkTopology } from '../../src/network/routes/network-table.js';

/** Where a node would send traffic: a line for each task behind a virtual IP or a published port, and for each address of a name. */
export type Entries = string[];

/** The records of each node's own name server, by the table of services that it was given. The worker keeps them to itself. */
const recordsOf = new WeakMap<NetworkTopology['services'], DnsRecords>();
const { update } = DnsRecords.prototype;
DnsRecords.prototype.update = function (topology) {
  recordsOf.set(topology.services, this);
  update.call(this, topology);
};

/** A hollow node's data plane and kernel. They change nothing, and keep the tables that they are given. */
export class HollowNetwork {
  private routes: readonly Route[] = [];
  private topology: NetworkTopology = { peers: new Map(), networks: new Map(), services: new Map() };

  readonly plane: DataPlane = {
    apply: async (routes) => {
      this.routes = routes;
      return { failed: [] };
    },
    drainingTasks: () => [],
    onDrained: () => () => {},
    close: async () => {},
  };

  readonly kernel = {
    tunnel: { current: { Subnets: [], InUse: [], Absent: true } },
    wireGuard: { describe: async () => ({ PublicKey: '', Problem: 'there is no kernel', Phase: '', HeardFrom: [] }) },
    apply: async (topology: NetworkTopology) => {
      this.topology = topology;
    },
    prepare: async () => 1450,
    refresh: async () => {},
    setKeys: async () => {},
    divertQueries: async () => {},
    forwardTo: async () => {},
  } as unknown as KernelNetworks;

  entries(): Entries {
    const ofPorts = this.routes.flatMap(({ PublishedPort, Endpoints }) =>
      Endpoints.map(({ TaskID }) => `port ${PublishedPort} ${TaskID}`),
    );
    const records = recordsOf.get(this.topology.services);
    const ofNetworks = [...this.topology.services.values()].flatMap(({ NetworkID, ServiceName, Endpoints }) => {
      const answer = records?.resolve({ networkID: NetworkID, address: '' }, `tasks.${ServiceName}`);
      return [
        ...Endpoints.filter(({ Serving }) => Serving).map(({ TaskID }) => `virtual ${ServiceName} ${TaskID}`),
        ...(answer?.addresses ?? []).map((address) => `name ${ServiceName} ${address}`),
      ];
    });
    return [...ofPorts, ...ofNetworks];
  }
}
