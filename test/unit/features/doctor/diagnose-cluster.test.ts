import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import type { LocalAddresses } from '../../../../src/daemon/addresses/local-addresses.js';
import { findFirewallRule } from '../../../../src/daemon/host/inspect-network.js';
import { diagnoseCluster } from '../../../../src/features/doctor/diagnose-cluster.js';
import { diagnoseWorker } from '../../../../src/features/doctor/diagnose-worker.js';
import type { DoctorNode } from '../../../../src/features/doctor/node-client.js';
import { probeKey, probeKinds } from '../../../../src/features/doctor/paths/probe-packets.js';
import { waitAtMost } from '../../../../src/model/async/pause.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { buildLabels } from '../../../../src/model/feature-level.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { Diagnosis, Network, Node } from '../../../../src/model/types.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';
import { mayCall } from '../../../../src/security/access/permissions.js';
import type { View } from '../../../../src/store/view.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const methods = ['Inspect', 'ReadClock', 'StartCounting', 'SendProbes', 'FinishCounting', 'FindFirewallRule'];
const never = Number.POSITIVE_INFINITY;

class SimulatedCluster {
  readonly clock = new ManualClock();
  readonly random = seededRandom(1);
  readonly nodes: Node[];
  readonly networks: Network[] = [];
  readonly probed = new Set<string>();
  facts = {};
  findRule: DoctorNode['FindFirewallRule'] = async () => complete('FirewallObstacle', {});
  delay_ms = (_node: number, _method: string) => 0;
  offset_ms = (_node: number) => 0;
  isDropped = (_to: number, _kind: number) => false;

  constructor(size: number) {
    this.nodes = Array.from({ length: size }, (_, at) =>
      complete('Node', {
        ID: `id${at + 1}`,
        Number: at + 1,
        Spec: { Role: at === 0 ? 'manager' : 'worker' },
        Description: { Hostname: `n${at + 1}`, Engine: { Labels: buildLabels() }, Encryption: { Epoch: 1 } },
        Status: { State: 'ready', Addr: `192.0.2.${at + 1}`, ClusterAddr: `192.0.2.${at + 1}:2377` },
      }),
    );
  }

  readonly connect = ({ Number: self }: Node): DoctorNode => {
    const Kinds = Object.values(probeKinds);
    const respond = async <T>(method: string, response: T) => {
      if (this.delay_ms(self, method) > 0) await waitAtMost(this.clock, this.delay_ms(self, method), () => {});
      return response;
    };
    return {
      Inspect: () => respond('Inspect', complete('MachineFacts', { NodeState: 'active', ...this.facts })),
      ReadClock: () => respond('ReadClock', { Milliseconds: this.clock.now() + this.offset_ms(self) }),
      StartCounting: () => respond('StartCounting', {}),
      SendProbes: ({ Peers }) => {
        for (const { ClusterAddress } of Peers) this.probed.add(ClusterAddress);
        return respond('SendProbes', complete('SentProbes', { Peers: Peers.map((one) => ({ ...one, Kinds })) }));
      },
      FinishCounting: ({ Peers }) => {
        const keys = (kinds: number[]) => Peers.flatMap((one) => kinds.map((kind) => probeKey(one.Number, kind)));
        const passed = Kinds.filter((kind) => !this.isDropped(self, kind));
        return respond('FinishCounting', { Arrived: keys([probeKinds.port, ...passed]), Accepted: keys(passed) });
      },
      FindFirewallRule: async (query) => respond('FindFirewallRule', await this.findRule(query)),
    };
  };

  /** Fails if that takes more than 30 simulated seconds. */
  async finish(diagnosis: Promise<Diagnosis>): Promise<Diagnosis> {
    let isDone = false;
    const done = diagnosis.finally(() => {
      isDone = true;
    });
    await this.clock.advanceUntil(() => isDone, 30_000);
    return done;
  }

  diagnose(focus?: Node): Promise<Diagnosis> {
    const view = {
      list: (kind: string) => ({ Node: this.nodes, Network: this.networks })[kind] ?? [],
      get: (_: string, id: string) => this.nodes.find(({ ID }) => ID === id),
      cluster: () => undefined,
    } as unknown as View;
    const facts = { managers: new Map([['id1', { leader: true, reachable: true }]]) };
    return this.finish(diagnoseCluster({ ...this, view, facts, managerID: 'id1' }, focus));
  }
}

const findingsOf = ({ Findings }: Diagnosis) => Findings.map(({ Code, Node }) => `${Code} ${Node}`);
const countChecks = ({ Checks }: Diagnosis, name: string, state: string) =>
  Checks.filter(({ Name, State }) => Name === name && State === state).length;

describe('the diagnosis of a cluster', () => {
  it('checks all 380 paths of 20 nodes', async () => {
    const diagnosis = await new SimulatedCluster(20).diagnose();
    assert.deepEqual(
      diagnosis.Checks.filter(({ State }) => State !== 'ok'),
      [],
    );
    assert.equal(countChecks(diagnosis, 'tunnel', 'ok'), 380);
  });

  it('ends within 30 s when all nodes are slow and one hangs at each step, and shows the gaps as unknown', async () => {
    const cluster = new SimulatedCluster(20);
    cluster.delay_ms = (node, method) => (methods[node - 2] === method ? never : 1_600);
    cluster.isDropped = (to) => to === 7;
    const diagnosis = await cluster.diagnose();
    assert.deepEqual(findingsOf(diagnosis), ['tunnel-blocked n7', 'node-unresponsive n3']);
    assert.equal(countChecks(diagnosis, 'engine', 'unknown'), 2);
    assert.equal(countChecks(diagnosis, 'tunnel', 'unknown'), 380 - 16 * 15);
  });

  it('ends within 30 s on a worker whose manager hangs', async () => {
    const cluster = new SimulatedCluster(1);
    const worker = { self: cluster.connect(cluster.nodes[0]!), clock: cluster.clock, managers: ['192.0.2.9:2377'] };
    const diagnosis = await cluster.finish(
      diagnoseWorker({ ...worker, probe: async () => '', ask: () => new Promise(() => {}) }),
    );
    assert.deepEqual([countChecks(diagnosis, 'engine', 'ok'), countChecks(diagnosis, 'tunnel', 'unknown')], [1, 1]);
  });

  it('probes another sample of 20 members in each run, says so, and still reports every node that is down', async () => {
    const cluster = new SimulatedCluster(200);
    cluster.nodes[99]!.Status!.State = 'down';
    const diagnosis = await cluster.diagnose();
    assert.deepEqual([cluster.probed.size, findingsOf(diagnosis)], [20, ['node-down n100']]);
    assert.match(diagnosis.Checks.find(({ State }) => State === 'skipped')!.Detail, /20 of 200 nodes/);
    const focused = await cluster.diagnose(cluster.nodes[150]);
    assert.deepEqual(
      [focused.Machines.map(({ Hostname }) => Hostname), countChecks(focused, 'mtu', 'ok')],
      [['n151'], 38],
    );
    assert.ok(cluster.probed.size > 21);
  });

  it('lets only managers tell a node what to probe', () => {
    for (const method of methods) assert.equal(mayCall('worker', `/shoal.Doctor/${method}`), false);
    assert.equal(mayCall('anonymous', '/shoal.Doctor/DiagnoseCaller'), false);
  });

  it("blames the manager's own clock if the others agree, and no clock for a slow response", async () => {
    const cluster = new SimulatedCluster(4);
    cluster.offset_ms = (node) => (node === 1 ? 0 : node === 4 ? 58_500 : 60_000);
    cluster.delay_ms = (node) => (node === 4 ? 1_500 : 0);
    assert.deepEqual(findingsOf(await cluster.diagnose()), ['clock-offset n1']);
  });

  it('reports blocked ESP only as a note until a network is encrypted', async () => {
    const cluster = new SimulatedCluster(3);
    cluster.isDropped = (to, kind) => to === 2 && (kind === probeKinds.esp || kind === probeKinds.encrypted);
    const { Findings, Notes } = await cluster.diagnose();
    assert.deepEqual([Findings, Notes.map(({ Code }) => Code)], [[], ['esp-blocked']]);
    cluster.networks.push(
      complete('Network', { Spec: { DriverConfiguration: { Name: 'overlay', Options: { encrypted: '' } } } }),
    );
    assert.deepEqual(findingsOf(await cluster.diagnose()), ['esp-blocked n2']);
  });

  it('reports a limitation unless the owner has accepted it', async () => {
    const cluster = new SimulatedCluster(2);
    cluster.facts = { Limitations: [{ Code: 'no-tmpfs', Reason: 'none' }] };
    cluster.nodes[0]!.Spec!.Labels['shoal.accept.no-tmpfs'] = 'true';
    assert.deepEqual(findingsOf(await cluster.diagnose()), ['no-tmpfs n2']);
  });

  it('warns of unreachable peers that no failed path of the node explains', async () => {
    const cluster = new SimulatedCluster(2);
    cluster.facts = { Limitations: [{ Code: 'peers-unreachable', Reason: 'no response' }] };
    assert.deepEqual(findingsOf(await cluster.diagnose()), ['peers-unreachable n1', 'peers-unreachable n2']);
    cluster.isDropped = (to) => to === 2;
    assert.deepEqual(findingsOf(await cluster.diagnose()), ['tunnel-blocked n2']);
  });

  it('finds nothing if nodes take 15 s to notice that their peers are reachable again', async () => {
    const cluster = new SimulatedCluster(2);
    cluster.facts = { Limitations: [{ Code: 'peers-unreachable', Reason: 'no response' }] };
    cluster.clock.after(15_000, () => {
      cluster.facts = {};
    });
    const { Findings, Notes } = await cluster.diagnose();
    assert.deepEqual([Findings, Notes], [[], []]);
  });

  it('notes the ports that the firewall of a single node closes to a second one', async () => {
    const cluster = new SimulatedCluster(1);
    const rules = ['-P INPUT DROP', '-A INPUT -i shv0 -j ACCEPT'];
    const run = async (command: string) => (command === 'iptables-nft' ? rules.join('\n') : '');
    const tools = { run, legacyTables: () => [] } as unknown as KernelTools;
    cluster.findRule = (query) => findFirewallRule(query, {} as LocalAddresses, tools);
    const { networkInterfaces } = os;
    Object.assign(os, {
      networkInterfaces: () => ({ eth0: [{ address: '192.0.2.1' }], shv0: [{ address: '198.18.0.1' }] }),
    });
    syncBuiltinESMExports();
    try {
      const { Findings, Notes } = await cluster.diagnose();
      assert.deepEqual([Findings, Notes.length], [[], 1]);
      assert.match(Notes[0]!.Message, /closes 2377.tcp and 4789.udp/);
      rules.push(...Notes[0]!.Command.split(' && ').map((command) => command.replace(/^\S+ -I/, '-A')));
      assert.deepEqual((await cluster.diagnose()).Notes, []);
    } finally {
      Object.assign(os, { networkInterfaces });
      syncBuiltinESMExports();
    }
  });

  it('promises no repair of the network on a node that cannot use WireGuard', async () => {
    const cluster = new SimulatedCluster(1);
    cluster.facts = { NetworkDifferences: ['interface shw0 is missing'] };
    cluster.nodes[0]!.Description!.WireGuard = {
      PublicKey: '',
      Phase: 'on',
      Problem: 'wg is not installed',
      HeardFrom: [],
    };
    const diagnosis = await cluster.diagnose();
    assert.deepEqual([findingsOf(diagnosis), countChecks(diagnosis, 'network-state', 'skipped')], [[], 1]);
  });

  it('judges the machine of a single node, and skips the paths', async () => {
    const cluster = new SimulatedCluster(1);
    cluster.facts = {
      Versions: { engine: '19.03.1' },
      TrackedConnections: 95,
      TrackedConnectionsMax: 100,
      DiskShortages: { '/data': 'read-only' },
      NetworkDifferences: ['x'],
    };
    const diagnosis = await cluster.diagnose();
    assert.deepEqual(findingsOf(diagnosis), [
      'engine-too-old n1',
      'conntrack-full n1',
      'disk-read-only n1',
      'network-state-differs n1',
    ]);
    assert.equal(countChecks(diagnosis, 'tunnel', 'skipped'), 1);
  });
});
