import assert from 'node:assert/strict';
import { complete } from '../../../src/model/encoding/codec.js';
import { NodeLimitations } from '../../../src/model/node/node-limitations.js';
import type { NetworkService, PeerTasksClient, Route, Routes } from '../../../src/model/types.js';
import { DataPlaneSync } from '../../../src/network/data-plane-sync.js';
import { PeerWatch } from '../../../src/network/reachability/peer-watch.js';
import type { ProbeTarget } from '../../../src/network/reachability/watched-peers.js';
import type { NetworkTopology } from '../../../src/network/routes/network-table.js';
import { logLines } from '../log-lines.js';
import { ManualClock, settled } from '../manual-clock.js';

/** Node N is `nN`, at 192.0.2.N, and at 246.196.0.N in the tunnel. */
export const peersUpTo = (count: number) =>
  Array.from({ length: count }, (_, at) =>
    complete('NetworkPeer', {
      ID: `n${at + 1}`,
      Number: at + 1,
      Address: `192.0.2.${at + 1}`,
      TunnelSubnets: ['246.196.0.0/14'],
      ClusterAddress: `192.0.2.${at + 1}:2377`,
    }),
  );

/** A published port with a task on each of these nodes. */
export const portOn = (port: number, nodes: readonly number[], endpoint: object = {}): Route =>
  complete('Route', {
    ID: `tcp/${port}`,
    Protocol: 'tcp',
    PublishedPort: port,
    TargetPort: 80,
    Endpoints: nodes.map((node) => ({
      TaskID: `t${port}-${node}`,
      NodeID: `n${node}`,
      Host: `192.0.2.${node}`,
      Port: 32_768,
      ContainerAddress: '172.17.0.2',
      ...endpoint,
    })),
  });

/** A service with a task on each of these nodes: that of node N has the address 10.0.`subnet`.N, and the host name `<name>-N`. */
export const serviceOn = (name: string, subnet: number, nodes: readonly number[], NetworkID = 'net'): NetworkService =>
  complete('NetworkService', {
    ID: `${NetworkID}/${name}`,
    NetworkID,
    ServiceID: name,
    ServiceName: name,
    VirtualIP: `10.0.${subnet}.254`,
    Endpoints: nodes.map((node) => ({
      TaskID: `${name}${node}`,
      NodeID: `n${node}`,
      Address: `10.0.${subnet}.${node}`,
      Hostname: `${name}-${node}`,
      Serving: true,
    })),
  });

/** Node 1 between its manager's messages and its data planes, on a network that sends no packets. */
export class ProbingNode {
  readonly clock = new ManualClock();
  readonly limitations = new NodeLimitations(this.clock);
  readonly logged = logLines();
  readonly watch: PeerWatch;
  readonly sync: DataPlaneSync;
  /** What becomes of a probe. */
  fate: (target: ProbeTarget) => 'answered' | 'unsent' | 'lost' = () => 'answered';
  connect: (nodeID: string) => PeerTasksClient = () => assert.fail('it asks a peer about its tasks');
  roundTrip_ms = 1;
  /** Added to the kernel's counters each time that they are read. */
  traffic = { forwarded: 0, retransmitted: 0 };
  readonly probes: ProbeTarget[] = [];
  openProbes = 0;
  /** What the data plane, the kernel's networks and the DNS server were given last. */
  routes: readonly Route[] = [];
  topology: NetworkTopology | undefined;
  names: NetworkTopology | undefined;
  private revision = 0;

  constructor({ hasTunnel = true, remembered = new Set<string>() } = {}) {
    const { clock } = this;
    const { log } = this.logged;
    const counters = { forwarded: 0, retransmitted: 0 };
    this.watch = new PeerWatch({
      nodeID: 'n1',
      hasTunnel,
      remembered,
      limitations: this.limitations,
      send: (target, done) => {
        this.probes.push(target);
        this.openProbes += 1;
        const fate = this.fate(target);
        const cancel = clock.after(this.roundTrip_ms, () => fate === 'lost' || done(fate));
        return () => {
          this.openProbes -= 1;
          cancel();
        };
      },
      connect: (nodeID) => this.connect(nodeID),
      counters: () => {
        counters.forwarded += this.traffic.forwarded;
        counters.retransmitted += this.traffic.retransmitted;
        return { ...counters };
      },
      clock,
      log,
    });
    this.sync = new DataPlaneSync({
      plane: {
        apply: async (routes) => {
          this.routes = routes;
          return { failed: [] };
        },
        drainingTasks: () => [],
        onDrained: () => () => {},
        close: async () => {},
      },
      networks: {
        updateNames: (topology) => {
          this.names = topology;
        },
        apply: async (topology) => {
          this.topology = topology;
        },
      },
      peers: this.watch,
      clock,
      log,
      applied: () => {},
    });
  }

  /** A full message of the manager, by default of a cluster of three. */
  receive(message: Partial<Routes>): Promise<void> {
    this.revision += 1;
    const Networks = ['net', 'other'].map((ID) => ({ ID, Spec: { Name: ID } }));
    const defaults = { Full: true, Revision: this.revision, Peers: peersUpTo(3), Networks };
    this.sync.receive(complete('Routes', { ...defaults, ...message }));
    return settled();
  }

  /** From now on these nodes, and only these, answer nothing. */
  silence(...nodes: number[]): void {
    this.fate = ({ host }) => (nodes.includes(Number(host.split('.')[3])) ? 'lost' : 'answered');
  }

  /** The nodes that a published port leads to. */
  nodesOf(port: number): string[] {
    return this.routes.find(({ PublishedPort }) => PublishedPort === port)!.Endpoints.map(({ NodeID }) => NodeID);
  }
}
