import type { Route } from '../../src/model/types.js';
import type { DataPlane } from '../../src/network/data-plane.js';
import { DnsRecords } from '../../src/network/dns/dns-records.js';
import type { KernelNetworks } from '../../src/network/kernel/kernel-networks.js';
import type { NetworkTopology } from '../../src/network/routes/network-table.js';

/** Where a node would send traffic: a line for each task behind a virtual IP or a published port, and for each address of a name. */
export type Entries = string[];

/** A hollow node's data plane and kernel. They change nothing, and keep the tables that they are given. */
export class HollowNetwork {
  private routes: readonly Route[] = [];
  private topology: NetworkTopology = { peers: new Map(), networks: new Map(), services: new Map() };
  private readonly records = new DnsRecords(this.topology);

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
    apply: async (topology: NetworkTopology) => {
      this.topology = topology;
      this.records.update(topology);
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
    const ofNetworks = [...this.topology.services.values()].flatMap(({ NetworkID, ServiceName, Endpoints }) => {
      const answer = this.records.resolve({ networkID: NetworkID, address: '' }, `tasks.${ServiceName}`);
      return [
        ...Endpoints.filter(({ Serving }) => Serving).map(({ TaskID }) => `virtual ${ServiceName} ${TaskID}`),
        ...(answer?.addresses ?? []).map((address) => `name ${ServiceName} ${address}`),
      ];
    });
    return [...ofPorts, ...ofNetworks];
  }
}
