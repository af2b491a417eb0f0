import assert from 'node:assert/strict';
import { DnsRecords } from '../../../../src/network/dns/dns-records.js';
import { dnatDestinations } from '../../../../src/network/ingress/dnat-targets.js';
import { balancingRules } from '../../../../src/network/overlay/balancing-rules.js';
import { ProbingNode, peersUpTo, portOn, serviceOn } from '../../../helpers/network/probing-node.js';

const all = ['n1', 'n2', 'n3'];
const web = portOn(80, [1, 2, 3]);

/** A node with traffic, whose peers have had time to answer. */
async function busy(message: Parameters<ProbingNode['receive']>[0] = { Routes: [web] }, node = new ProbingNode()) {
  node.traffic.forwarded = 1_000;
  await node.receive(message);
  await node.clock.advance(10_100);
  return node;
}

describe('a node that cannot reach a peer', () => {
  it('takes its tasks out of published ports within 2.5 s, says so once, and puts them back', async () => {
    const node = await busy();
    node.silence(2, 3);
    await node.clock.advance(2_500);
    assert.deepEqual(node.nodesOf(80), ['n1']);
    await node.clock.advance(60_000);
    node.silence(3);
    await node.clock.advance(2_000);
    assert.deepEqual(node.nodesOf(80), ['n1', 'n2']);
    assert.deepEqual(node.watch.unreachable, [{ nodeID: 'n3', address: '192.0.2.3' }]);
    assert.deepEqual(
      node.logged.lines.map((line) => `${line.node}: ${line.message}`),
      [
        'n2: peer unreachable; its tasks are avoided',
        'n3: peer unreachable; its tasks are avoided',
        'n2: peer reachable again',
      ],
    );
  });

  it('takes them out of virtual IPs and of names of several tasks, but leaves them their addresses and own names', async () => {
    const roundRobin = { ...serviceOn('rr', 2, [2, 3]), VirtualIP: '' };
    const node = await busy({ NetworkServices: [serviceOn('client', 0, [1]), serviceOn('db', 1, [2, 3]), roundRobin] });
    node.silence(3);
    await node.clock.advance(2_500);
    const topology = node.topology!;
    const db = topology.services.get('net/db')!;
    assert.match(balancingRules(db, 4).join(), /mod 1 map \{ 0 : 10\.0\.1\.2 \}$/);
    const destinations = dnatDestinations(topology, [topology.networks.get('net')!], [], 'n1', undefined);
    assert.deepEqual([...destinations.keys()], ['10.0.0.1', '10.0.1.2']);
    assert.equal(db.Endpoints.length, 2, 'both have routes');
    const records = new DnsRecords(node.names!);
    const resolve = (name: string) => records.resolve({ networkID: 'net', address: '10.0.0.1' }, name)?.addresses;
    assert.deepEqual(['tasks.db', 'rr', 'db-3'].map(resolve), [['10.0.1.2'], ['10.0.2.2'], ['10.0.1.3']]);
  });

  it('never takes out the last tasks', async () => {
    const NetworkServices = [serviceOn('client', 0, [1]), serviceOn('db', 1, [2, 3])];
    const node = await busy({ Routes: [web, portOn(81, [2, 3]), portOn(82, [3])], NetworkServices });
    node.silence(2, 3);
    await node.clock.advance(2_500);
    assert.deepEqual([node.nodesOf(80), node.nodesOf(81), node.nodesOf(82)], [['n1'], ['n2', 'n3'], ['n3']]);
    assert.match(balancingRules(node.topology!.services.get('net/db')!, 4).join(), /mod 2 /);
    const found = new DnsRecords(node.names!).resolve({ networkID: 'net', address: '10.0.0.1' }, 'tasks.db');
    assert.deepEqual(found?.addresses, ['10.0.1.2', '10.0.1.3']);
  });

  it('does not count among the remaining tasks one that it cannot use', async () => {
    const unusable = portOn(81, [3], { LocalOnly: true, ContainerAddress: '' }).Endpoints;
    const mixed = portOn(81, [2], { LocalOnly: true });
    const node = await busy({ Routes: [web, { ...mixed, Endpoints: [...mixed.Endpoints, ...unusable] }] });
    node.silence(2);
    await node.clock.advance(2_500);
    assert.deepEqual(node.nodesOf(80), ['n1', 'n3']);
    assert.deepEqual(node.nodesOf(81), ['n2', 'n3']);
  });

  it('keeps them out of what a restored manager sends, which is older and has them running', async () => {
    const node = await busy({ Revision: 100, Routes: [web] });
    node.silence(2, 3);
    await node.clock.advance(2_500);
    await node.receive({ Revision: 50, Routes: [web, portOn(81, [1, 2])] });
    await node.clock.advanceUntil(() => node.routes.length === 2);
    assert.deepEqual([node.nodesOf(80), node.nodesOf(81)], [['n1'], ['n1']]);
  });

  it('takes out within 1.5 s one that was dead before it started, as after a restore', async () => {
    const node = new ProbingNode();
    node.silence(3);
    await node.receive({ Routes: [web] });
    await node.clock.advance(1_500);
    assert.deepEqual(node.nodesOf(80), ['n1', 'n2']);
  });

  it('keeps them out from the first routes on when its worker is replaced, until they answer', async () => {
    const remembered = new Set<string>();
    const former = await busy({ Routes: [web] }, new ProbingNode({ remembered }));
    former.silence(2, 3);
    await former.clock.advance(2_500);
    await former.sync.close();
    const node = new ProbingNode({ remembered });
    node.silence(3);
    await node.receive({ Routes: [web] });
    assert.deepEqual(node.nodesOf(80), ['n1']);
    await node.clock.advance(100);
    assert.deepEqual(node.nodesOf(80), ['n1', 'n2']);
  });

  it('reports a silent peer, and one whose tunnel has never worked, until they respond', async () => {
    const node = new ProbingNode();
    node.fate = ({ host }) => (host === '192.0.2.2' ? 'answered' : 'lost');
    await node.receive({ Routes: [web] });
    await node.clock.advance(30_000);
    assert.match(node.limitations.list()[0]!.Reason, /192\.0\.2\.2.*192\.0\.2\.3/);
    node.silence();
    await node.clock.advance(10_000);
    assert.deepEqual(node.limitations.list(), []);
  });

  it("reports a blocked tunnel to a service's only task", async () => {
    const NetworkServices = [serviceOn('client', 0, [1]), serviceOn('db', 1, [2])];
    for (const message of [{ Routes: [portOn(80, [2])] }, { NetworkServices }]) {
      const node = new ProbingNode();
      node.fate = ({ host }) => (host === '192.0.2.2' ? 'answered' : 'lost');
      await node.receive(message);
      await node.clock.advance(30_000);
      assert.match(node.limitations.list()[0]!.Reason, /192\.0\.2\.2/);
    }
  });

  it('ends the report of many blocked tunnels within 10 s of their repair', async () => {
    const node = new ProbingNode();
    node.fate = ({ host }) => (host.startsWith('246.') ? 'lost' : 'answered');
    await node.receive({ Peers: peersUpTo(20), Routes: [portOn(80, [...Array(21).keys()].slice(1))] });
    await node.clock.advance(90_000);
    assert.equal(node.limitations.list().length, 1);
    node.silence();
    await node.clock.advance(10_000);
    assert.deepEqual(node.limitations.list(), []);
  });

  it('notices that only the tunnel has broken', async () => {
    const node = await busy();
    node.fate = ({ host }) => (host === '246.196.0.2' ? 'lost' : 'answered');
    await node.clock.advance(2_500);
    assert.deepEqual(node.nodesOf(80), ['n1', 'n3']);
  });

  it('notices that within 9 s when it is idle, or forwards only one client’s unanswered packets', async () => {
    for (const forwarded of [0, 1]) {
      const node = new ProbingNode();
      node.traffic.forwarded = forwarded;
      await node.receive({ Routes: [web] });
      await node.clock.advance(20_100);
      node.fate = ({ host }) => (host === '246.196.0.2' ? 'lost' : 'answered');
      await node.clock.advance(9_000);
      assert.deepEqual(node.nodesOf(80), ['n1', 'n3']);
    }
  });

  it('probes outside the tunnel where either end has none', async () => {
    for (const [hasTunnel, ContainerAddress] of [
      [false, '172.17.0.2'],
      [true, ''],
    ] as const) {
      const Routes = [portOn(80, [1, 2], { ContainerAddress })];
      const node = await busy({ Routes }, new ProbingNode({ hasTunnel }));
      assert.deepEqual(node.probes[0], { host: '192.0.2.2', port: 61_000 });
      node.silence(2);
      await node.clock.advance(2_500);
      assert.deepEqual(node.nodesOf(80), ['n1']);
    }
  });

  it('forgets it once the managers have taken its tasks out, and leaves no timer or socket when it stops', async () => {
    const node = await busy();
    node.silence(2, 3);
    await node.clock.advance(2_500);
    await node.receive({ Routes: [portOn(80, [1, 2])] });
    await node.clock.advance(1_000);
    assert.deepEqual(node.watch.unreachable, [{ nodeID: 'n2', address: '192.0.2.2' }]);
    await node.sync.close();
    assert.deepEqual([node.clock.waiting, node.openProbes], [0, 0]);
  });
});

describe('a working peer stays in rotation', () => {
  const staysIn = async (node: ProbingNode) => {
    await node.clock.advance(30_000);
    assert.deepEqual([node.nodesOf(80), node.logged.lines], [all, []]);
  };
  const onlyClusterPort: ProbingNode['fate'] = ({ port }) => (port === 2377 ? 'answered' : 'lost');

  it('behind a firewall that drops the probe, from the start or later; and still leaves when it dies', async () => {
    for (const isLater of [false, true]) {
      const node = new ProbingNode();
      if (isLater) await busy({ Routes: [web] }, node);
      node.fate = onlyClusterPort;
      await staysIn(await busy({ Routes: [web] }, node));
      node.fate = (target) => (target.host.endsWith('.3') ? 'lost' : onlyClusterPort(target));
      await node.clock.advance(10_000);
      assert.deepEqual(node.nodesOf(80), ['n1', 'n2']);
    }
  });

  it('if it has never answered in the tunnel, but does outside', async () => {
    const node = new ProbingNode();
    node.fate = ({ host }) => (host.startsWith('246.') ? 'lost' : 'answered');
    await staysIn(await busy({ Routes: [web] }, node));
  });

  it('if this node cannot send probes', async () => {
    const node = await busy();
    node.fate = () => 'unsent';
    await staysIn(node);
  });

  it('if answers take a second, or most probes are lost', async () => {
    const node = await busy();
    node.roundTrip_ms = 1_000;
    await staysIn(node);
    node.roundTrip_ms = 1;
    const sentTo = (host: string) => node.probes.filter((one) => one.host === host).length;
    node.fate = ({ host }) => (sentTo(host) % 5 === 0 ? 'answered' : 'lost');
    await staysIn(node);
  });

  it('if this process stands still while a probe is lost', async () => {
    const node = await busy();
    node.silence(2, 3);
    await node.clock.advanceUntil(() => node.openProbes > 0);
    node.clock.skip(20_000);
    node.silence();
    await staysIn(node);
  });
});

describe('the cost of probing peers', () => {
  const probesInAMinute = async (node: ProbingNode) => {
    await node.clock.advance(20_000);
    node.probes.length = 0;
    await node.clock.advance(60_000);
    return node.probes.length;
  };
  const hundred = { Peers: peersUpTo(100), Routes: [portOn(80, [...Array(101).keys()].slice(1))] };

  it('is nothing, not even a timer, for services on this node and on networks that are not here', async () => {
    const NetworkServices = [serviceOn('here', 0, [1]), serviceOn('far', 2, [2, 3], 'other')];
    const node = await busy({ Routes: [portOn(80, [1])], NetworkServices });
    assert.deepEqual([node.probes, node.clock.waiting], [[], 0]);
  });

  it('is a probe a second for each peer with tasks while there is traffic, and 32 at most', async () => {
    assert.equal(await probesInAMinute(await busy({ Peers: peersUpTo(100), Routes: [web] })), 2 * 60);
    const node = await busy(hundred);
    assert.equal(await probesInAMinute(node), 32 * 60);
    assert.equal(new Set(node.probes.slice(0, 99).map(({ host }) => host)).size, 99, 'they take turns');
  });

  it('is a probe in three seconds on an idle node of any cluster', async () => {
    const node = new ProbingNode();
    await node.receive(hundred);
    assert.equal(await probesInAMinute(node), 20);
  });

  it('is no more where the kernel forwards only the probes of direct routing', async () => {
    const node = new ProbingNode();
    node.traffic.forwarded = 2;
    await node.receive({ Routes: [web] });
    assert.equal(await probesInAMinute(node), 20);
  });

  for (const [sign, give, within_ms] of [
    ['without any sign', () => {}, 9_000],
    ['when its session ends', (node) => node.watch.checkNow(), 1_500],
    ['when its kernel repeats segments', (node) => Object.assign(node.traffic, { retransmitted: 1 }), 2_500],
  ] as [string, (node: ProbingNode) => unknown, number][]) {
    it(`lets an idle node of three notice ${sign}, within ${within_ms} ms`, async () => {
      for (let idle_ms = 20_100; idle_ms < 26_000; idle_ms += 1_000) {
        const node = new ProbingNode();
        await node.receive({ Routes: [web] });
        await node.clock.advance(idle_ms);
        node.silence(3);
        give(node);
        await node.clock.advance(within_ms);
        assert.deepEqual(node.nodesOf(80), ['n1', 'n2']);
      }
    });
  }
});
