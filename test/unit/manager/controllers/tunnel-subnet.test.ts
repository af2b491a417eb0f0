import assert from 'node:assert/strict';
import { formerSubnetIdle_ms, planTunnelSubnet } from '../../../../src/manager/controllers/tunnel-subnet.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { knownTunnelSubnets, tunnelSubnetCandidates } from '../../../../src/model/network/tunnel-subnet.js';
import type { Cluster, Network, Node, NodeState, NodeTunnel } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import { newClusterFields } from '../../../helpers/new-cluster.js';

const legacy = '100.96.0.0/14';
const start = Date.parse('2030-01-01T00:00:00Z');

/** A cluster whose nodes do at once what it says, unless they are busy or down. */
class World {
  now = start;
  cluster: Cluster;
  nodes: Node[] = [];
  networks: Network[] = [];
  /** Addresses of these are in connections, by node. */
  readonly busy = new Map<string, string[]>();
  readonly log: string[] = [];

  constructor(TunnelSubnet: string, Labels: Record<string, string> = {}) {
    this.cluster = complete('Cluster', { ID: 'c', ...newClusterFields(), TunnelSubnet, Spec: { Labels } });
  }

  addNode(ID: string, { uses = [] as string[], State = 'ready' as NodeState } = {}): void {
    const Tunnel = { Subnets: [], InUse: [], Absent: false };
    const HostNetwork = { Subnets: uses, SummaryRoutes: [] };
    this.nodes.push(complete('Node', { ID, Status: { State }, Description: { Hostname: ID, Tunnel, HostNetwork } }));
  }

  /** Plans once, and does it. What nodes send by and know, after each step. */
  step(): string | undefined {
    const view = {
      cluster: () => this.cluster,
      list: (kind: string) => (kind === 'Node' ? this.nodes : this.networks),
    } as unknown as View;
    const { change, wakeAt, notes } = planTunnelSubnet(view, this.now);
    for (const { message } of notes) if (!this.log.includes(message)) this.log.push(message);
    if (change === undefined) {
      if (wakeAt === undefined) return undefined;
      this.now = wakeAt;
      return this.step();
    }
    this.cluster = { ...this.cluster, ...change };
    return knownTunnelSubnets(this.cluster).join(' ');
  }

  /** The nodes have heard of it, and say so. */
  follow(...ids: string[]): void {
    this.nodes = this.nodes.map((node) => {
      const { ID, Description } = node;
      if (ids.length > 0 && !ids.includes(ID)) return node;
      const [current, ...others] = knownTunnelSubnets(this.cluster);
      const InUse = others.filter((subnet) => this.busy.get(ID)?.includes(subnet));
      const Tunnel: NodeTunnel = { Subnets: [current!, ...others], InUse, Absent: false };
      return { ...node, Description: { ...Description!, Tunnel } };
    });
  }

  /** Until nothing is left to do. */
  settle(): string[] {
    const steps: string[] = [];
    for (let step = this.step(); step !== undefined; step = this.step()) {
      if (steps.at(-1) !== step) steps.push(step);
      this.follow();
      assert.ok(steps.length < 20, steps.join('\n'));
    }
    return steps;
  }
}

describe('the tunnel subnet', () => {
  const [first, second, third] = tunnelSubnetCandidates as [string, string, string];

  it('stays while nothing else uses its addresses', () => {
    const world = new World(first);
    world.addNode('a', { uses: ['10.0.0.0/8', '192.168.0.0/16', '172.17.0.0/16'] });
    world.follow();
    assert.deepEqual([world.settle(), world.log], [[], []]);
  });

  it('moves away from the subnet of former versions, which VPNs use', () => {
    const world = new World('');
    world.addNode('a');
    world.follow();
    assert.deepEqual(world.settle(), [`${legacy} ${first}`, `${first} ${legacy}`, first]);
    assert.deepEqual(world.log, [
      `the tunnel subnet moves from ${legacy} to ${first}: VPNs and clouds give out its addresses`,
    ]);
  });

  it('moves to the first free candidate in steps: known to all nodes, then sent from, then the only one', () => {
    const world = new World('');
    world.addNode('a');
    world.addNode('b', { uses: ['100.64.0.0/10', '246.0.0.0/8'] });
    world.addNode('gone', { State: 'down' });
    world.follow('a', 'b');
    assert.deepEqual(world.settle(), [`${legacy} ${second}`, `${second} ${legacy}`, second]);
    assert.deepEqual(world.log, [
      `the tunnel subnet moves from ${legacy} to ${second}: ${legacy} is also in use by the host of node b (100.64.0.0/10)`,
    ]);
    assert.equal(world.now, start + formerSubnetIdle_ms);
  });

  it('is sent from only once every node knows it', () => {
    const world = new World(first);
    world.addNode('a', { uses: [first] });
    world.addNode('b');
    world.follow();
    assert.equal(world.step(), `${first} ${second}`);
    world.follow('a');
    assert.equal(world.step(), undefined);
    world.follow('b');
    assert.equal(world.step(), `${second} ${first}`);
  });

  it('stays known until no connection has an address in it', () => {
    const world = new World(first);
    world.addNode('a', { uses: [first] });
    world.addNode('b');
    world.busy.set('b', [first]);
    world.follow();
    world.settle();
    assert.deepEqual(knownTunnelSubnets(world.cluster), [second, first]);
    world.busy.clear();
    world.follow();
    world.settle();
    assert.deepEqual(knownTunnelSubnets(world.cluster), [second]);
  });

  it('moves to another candidate when the next one is taken meanwhile', () => {
    const world = new World(first);
    world.addNode('a', { uses: [first] });
    world.follow();
    world.step();
    world.addNode('b', { uses: [second] });
    world.follow();
    world.settle();
    assert.deepEqual(knownTunnelSubnets(world.cluster), [third]);
  });

  it("is the operator's choice, with a warning when something else uses it", () => {
    const world = new World(first, { 'shoal.tunnel.subnet': '10.40.0.0/14' });
    world.addNode('a');
    world.follow();
    assert.deepEqual(world.settle(), [`${first} 10.40.0.0/14`, `10.40.0.0/14 ${first}`, '10.40.0.0/14']);
    world.addNode('b', { uses: ['10.41.7.0/24'] });
    world.follow();
    assert.deepEqual(world.settle(), []);
    assert.match(
      world.log.at(-1)!,
      /^the tunnel subnet 10.40.0.0\/14 is also in use by the host of node b .*choose another/,
    );
  });

  it('stays, with a warning, when every candidate is in use', () => {
    const world = new World(first);
    world.addNode('a', { uses: [...tunnelSubnetCandidates] });
    world.follow();
    assert.deepEqual(world.settle(), []);
    assert.match(world.log[0]!, /and every other that Shoal would choose is in use too/);
  });
});
