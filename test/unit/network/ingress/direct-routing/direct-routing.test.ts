import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { createLogger } from 'winston';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { parseCIDR } from '../../../../../src/model/network/ip.js';
import { seededRandom } from '../../../../../src/model/random.js';
import type { NetworkPeer, Route } from '../../../../../src/model/types.js';
import { DirectRouting } from '../../../../../src/network/ingress/direct-routing/direct-routing.js';
import {
  directRoutes,
  findSharedLink,
  type SharedLink,
  withoutAddressConflicts,
} from '../../../../../src/network/ingress/direct-routing/layer2-peers.js';
import { dnatDestinations, dnatTargets } from '../../../../../src/network/ingress/dnat-targets.js';
import {
  directReplyTable,
  isEngineBridge,
  peerPairAddress as pairAddressOf,
  tunnelAddress as tunnelAddressOf,
} from '../../../../../src/network/kernel/identifiers.js';
import { ipv4Ruleset } from '../../../../../src/network/kernel/nft-rules.js';
import { observeKernel } from '../../../../../src/network/kernel/observed-state.js';
import type { NetworkTopology } from '../../../../../src/network/routes/network-table.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

const end = (number: number) => ({ Number: number, TunnelSubnets: ['100.96.0.0/14'] });
const tunnelAddress = (number: number) => tunnelAddressOf(end(number));
const pairAddress = (one: number, other: number, use?: 'probe') => pairAddressOf(end(one), end(other), use);

const peer = (number: number, Address = `192.168.0.${number}`): NetworkPeer => ({
  ID: `node${number}`,
  Number: number,
  Address,
  DataPathPort: 4789,
  EncryptionEpoch: 0,
  OtherAddresses: [],
  TunnelSubnets: ['100.96.0.0/14'],
});
const linkWith = (...others: NetworkPeer[]): SharedLink => ({
  self: peer(1),
  device: 'eth0',
  peers: new Map(others.map((one) => [one.ID, one])),
});
const routeTo = (...nodes: number[]): Route => ({
  ID: 'tcp/8080',
  ServiceID: 'web',
  ServiceName: 'web',
  Protocol: 'tcp',
  PublishedPort: 8080,
  TargetPort: 80,
  Endpoints: nodes.map((node) => ({
    TaskID: `task${node}`,
    NodeID: `node${node}`,
    Host: `192.168.0.${node}`,
    Port: 32_768,
    ContainerAddress: '172.17.0.2',
    LocalOnly: false,
  })),
  UsesSourceNat: false,
  Sticky: false,
  KeepsHttpUntouched: false,
  HostIPs: [],
  TakesBusyPort: false,
});
const network = (Subnet: string) =>
  complete('Network', {
    ID: 'old',
    Number: 1,
    IPAMOptions: { Configs: [{ Subnet, Gateway: Subnet.replace('0/24', '1') }] },
  });
const peers = new Map([1, 2, 3].map((number) => [`node${number}`, peer(number)]));
const items: NetworkTopology = { peers, networks: new Map(), services: new Map() };

describe('the address of a pair of nodes', () => {
  const number = fc.integer({ min: 1, max: 65_535 });

  it('is the same for both, and says to each who the other one is', async () => {
    await fc.assert(
      fc.property(number, number, number, (self, one, other) => {
        assert.equal(pairAddress(self, one), pairAddress(one, self));
        assert.equal(pairAddress(self, one) === pairAddress(self, other), one === other);
        assert.match(pairAddress(self, one), /^100\.98\./);
        assert.match(pairAddress(self, one, 'probe'), /^100\.99\./);
      }),
    );
  });
});

describe('the link of a node', () => {
  const seen = (device: string | undefined, ...subnets: string[]) =>
    ({
      linkOf: () => device && { device, reaches: (other: string) => /^192\.168\.0\.|^100\./.test(other) },
      subnets: subnets.map((subnet) => parseCIDR(subnet)!.block),
    }) as never;

  it('has the nodes that its device reaches without a gateway', () => {
    const all = { ...items, peers: new Map([...peers, ['far', { ...peer(4, '192.168.9.4'), ID: 'far' }]]) };
    const link = findSharedLink(all, 'node1', seen('eth1'));
    assert.deepEqual([link?.device, [...link!.peers.keys()]], ['eth1', ['node2', 'node3']]);
    assert.equal(findSharedLink(all, 'far', seen('eth1'))?.peers.size, 3);
    assert.equal(findSharedLink({ ...items, peers: new Map([['node1', peer(1)]]) }, 'node1', seen('eth1')), undefined);
    assert.equal(findSharedLink(all, 'node1', seen(undefined)), undefined);
    assert.equal(findSharedLink(all, 'node9', seen('eth1')), undefined);
  });

  it('has no node with an address of this machine: that was this one, before it left and came back', async () => {
    const devices = ['192.168.0.1', '192.168.0.3'].map((local, at) => ({
      ifname: `eth${at}`,
      flags: ['UP'],
      addr_info: [{ family: 'inet', local, prefixlen: 24 }],
    }));
    const run = async (_: string, words: readonly string[]) => (words.includes('addr') ? JSON.stringify(devices) : '');
    const here = await observeKernel({
      run,
      setSysctl: async () => {},
      sysctl: () => undefined,
      hasDevice: () => true,
      legacyTables: () => [],
    });
    const former = { ...peer(4, '192.168.0.1'), ID: 'former' };
    const link = findSharedLink({ ...items, peers: new Map([...peers, ['former', former]]) }, 'node1', here);
    assert.deepEqual([...link!.peers.keys()], ['node2']);
  });

  it("keeps a peer's MAC address when the kernel forgets it, and is not used with a bond that varies its own", async () => {
    const linkAfter = async (neighbours: object[], mode: string, before?: SharedLink) => {
      const addr_info = [{ family: 'inet', local: '192.168.0.1', prefixlen: 24 }];
      const bond = { ifname: 'bond0', flags: ['UP'], addr_info, linkinfo: { info_data: { mode } } };
      const run = async (_: string, words: readonly string[]) =>
        words.includes('addr') ? JSON.stringify([bond]) : `[]\n[]\n${JSON.stringify(neighbours)}`;
      return findSharedLink(items, 'node1', await observeKernel({ run } as never), before);
    };
    const neighbours = [2, 9].map((at) => ({ dst: `192.168.0.${at}`, dev: 'bond0', lladdr: `02:00:00:00:00:0${at}` }));
    const link = await linkAfter([], '802.3ad', await linkAfter(neighbours, '802.3ad'));
    assert.deepEqual([...link!.macs!], [['node2', '02:00:00:00:00:02']]);
    assert.equal(await linkAfter(neighbours, 'balance-alb'), undefined);
  });

  it('has none whose pair with this node has an address that means something else to it', () => {
    const others = (all: NetworkTopology, ...subnets: string[]) => [
      ...(findSharedLink(all, 'node1', seen('eth0', '192.168.0.0/24', ...subnets))?.peers.keys() ?? []),
    ];
    assert.deepEqual(others(items), ['node2', 'node3']);
    assert.deepEqual(others(items, '100.98.7.0/24', '100.98.0.3/32'), ['node3'], 'of a VPN');
    assert.deepEqual(others(items, '100.99.0.2/32'), ['node2']);
    assert.deepEqual(others(items, '100.98.0.0/24'), []);
    const networks = new Map([['old', network('100.98.0.0/24')]]);
    assert.deepEqual(others({ ...items, networks }), [], 'of a network');
    const lan = new Map([1, 2, 3].map((number) => [`node${number}`, peer(number, `100.98.0.${number}`)]));
    assert.deepEqual(others({ ...items, peers: lan }), [], 'of nodes: 1 xor 2 is 3, 1 xor 3 is 2');
  });

  it('leads to no tunnel address that a device of this machine has or is in the subnet of', () => {
    const free = (...subnets: string[]) => withoutAddressConflicts(peers, 'node1', seen('eth0', ...subnets));
    assert.equal(free('192.168.0.0/24', '100.64.0.0/16'), peers);
    assert.deepEqual([...free('100.96.0.2/32').keys()], ['node1', 'node3']);
    const reachable = free('100.96.0.0/24');
    assert.deepEqual([...reachable.keys()], ['node1']);
    const targets = dnatTargets(routeTo(1, 2), { nodeID: 'node1', peers: reachable, direct: undefined });
    assert.deepEqual(
      targets.map(({ address, needsSnat }) => [address, needsSnat]),
      [
        ['172.17.0.2', false],
        ['192.168.0.2', true],
      ],
    );
  });

  it('carries what is led to a pair while that is open, and always questions and answers; the tunnel is the detour', () => {
    const { routes, tables, detours } = directRoutes({
      link: linkWith(peer(2), peer(3)),
      reachable: new Set(['node2']),
    });
    assert.deepEqual(
      [...routes],
      [
        '100.98.0.3 via 192.168.0.2 dev eth0',
        '100.99.0.3 via 192.168.0.2 dev eth0',
        `default via 192.168.0.2 dev eth0 table ${0x53200002}`,
        '100.99.0.2 via 192.168.0.3 dev eth0',
        `default via 192.168.0.3 dev eth0 table ${0x53200003}`,
      ],
    );
    assert.deepEqual([...tables], [2, 3].map(directReplyTable));
    assert.deepEqual(
      [...detours],
      [2, 3].map((one) => [pairAddress(1, one), tunnelAddress(one)]),
    );
  });
});

describe('published ports on a shared link', () => {
  const direct = { link: linkWith(peer(2), peer(3)), reachable: new Set(['node2']) };

  it('lead to the address of the pair where that was shown to be answered, else through the tunnel', () => {
    const targets = dnatTargets(routeTo(1, 2, 3), { nodeID: 'node1', peers, direct });
    assert.deepEqual(
      targets.map(({ address }) => address),
      ['172.17.0.2', '100.98.0.3', '100.96.0.3'],
    );
  });

  it('have the same destinations whichever way is open: no connection counts as one to a task that left', () => {
    const of = (open: string[]) =>
      [...dnatDestinations(items, [], [routeTo(1, 2)], 'node1', { ...direct, reachable: new Set(open) }).keys()].sort();
    assert.deepEqual(of(['node2']), ['tcp 100.96.0.2 32768', 'tcp 100.98.0.3 32768', 'tcp 172.17.0.2 80']);
    assert.deepEqual(of([]), of(['node2']));
  });

  it('hide clients on networks of the engine by an address that is right on either way', () => {
    const bridges = ['docker0', 'br-0123456789ab', 'br-lan', 'br0', 'eth0', 'shl1'];
    assert.deepEqual(bridges.filter(isEngineBridge), ['docker0', 'br-0123456789ab']);
    const nothing = { routes: [], localDnat: new Map(), starting: new Set<string>(), ending: new Set<string>() };
    const ingress = { ...nothing, publishAddress: '', engineBridges: [], snatBridges: ['docker0'], direct };
    const { sets, chains } = ipv4Ruleset(items, 'node1', [], ingress);
    assert.deepEqual([...sets.get('hiding_bridges')!.elements.keys()], ['"docker0"']);
    assert.ok(chains.get('hiding')!.rules.includes('iifname @hiding_bridges snat to 100.96.0.1'));
  });

  it('cost a node that is on a link with no other nothing', () => {
    const ingress = {
      routes: [],
      publishAddress: '',
      localDnat: new Map(),
      starting: new Set<string>(),
      ending: new Set<string>(),
    };
    const words = (more: object) =>
      [
        ...ipv4Ruleset(items, 'node1', [], { ...ingress, engineBridges: [], snatBridges: [], ...more }).chains.values(),
      ].flatMap(({ rules }) => rules);
    assert.ok(words({ direct }).some((rule) => rule.includes('100.98.0.0/16')));
    assert.ok(!words({}).some((rule) => /100\.9[89]\./.test(rule)));
  });
});

describe('direct routing', () => {
  const log = createLogger({ silent: true });
  const world = () => {
    const clock = new ManualClock();
    const asked: string[] = [];
    const silent = new Set<string>();
    const isAnswered = async (from: string, to: string) => {
      asked.push(`${from} ${to}`);
      return !silent.has(to);
    };
    const ways = new DirectRouting({ probePath: isAnswered, clock, random: seededRandom(1), log });
    let changes = 0;
    ways.onChange = () => {
      changes += 1;
    };
    const plan = (link: SharedLink | undefined, ...routes: Route[]) => {
      ways.plan(link, routes);
      ways.startProbing();
      return [...(ways.current?.reachable ?? [])];
    };
    return { clock, asked, silent, ways, plan, changes: () => changes };
  };
  const link = linkWith(peer(2), peer(3));

  it('are open once they were answered, for the nodes that ports lead to alone', async () => {
    const { clock, asked, plan, changes } = world();
    assert.deepEqual(plan(link, routeTo(1, 2)), []);
    await clock.advance(100);
    assert.deepEqual([asked, changes()], [['100.96.0.1 100.99.0.3'], 1]);
    assert.deepEqual(plan(link, routeTo(1, 2)), ['node2']);
    await clock.advance(60_000);
    assert.ok(asked.length >= 10 && asked.length <= 13, `asked ${asked.length} times in a minute`);
    assert.equal(changes(), 1);
    plan(link);
    await clock.advance(60_000);
    assert.equal(clock.waiting, 0);
  });

  it('are shut with the first question that has no answer, and asked more and more seldom', async () => {
    const { clock, asked, silent, plan, changes } = world();
    plan(link, routeTo(2));
    await clock.advance(100);
    silent.add('100.99.0.3');
    await clock.advance(6_000);
    assert.equal(changes(), 2);
    assert.deepEqual(plan(link, routeTo(2)), []);
    const before = asked.length;
    await clock.advance(600_000);
    assert.ok(asked.length - before < 16, `asked ${asked.length - before} times in ten minutes`);
    silent.clear();
    await clock.advance(75_000);
    assert.deepEqual(plan(link, routeTo(2)), ['node2']);
  });

  it('are to be shown anew when a node has another address, and none without a link', async () => {
    const { clock, plan } = world();
    plan(link, routeTo(2));
    await clock.advance(100);
    assert.deepEqual(plan(linkWith(peer(2, '192.168.0.9')), routeTo(2)), []);
    await clock.advance(100);
    assert.deepEqual(plan(linkWith(peer(2, '192.168.0.9')), routeTo(2)), ['node2']);
    assert.deepEqual(plan(undefined, routeTo(2)), []);
    assert.equal(clock.waiting, 0);
  });

  it('go on as an agent before this one left them, until they are asked; on another device they are to be shown anew', async () => {
    const { clock, silent, ways, plan } = world();
    const there = directRoutes({ link, reachable: new Set(['node2']) }).routes;
    ways.plan(link, [routeTo(2, 3)], there);
    assert.deepEqual([...ways.current!.reachable], ['node2']);
    silent.add('100.99.0.3');
    ways.startProbing();
    await clock.advance(100);
    assert.deepEqual(plan(link, routeTo(2, 3)), ['node3']);
    ways.plan({ ...link, device: 'eth1' }, [routeTo(2, 3)], there);
    assert.deepEqual([...ways.current!.reachable], []);
  });

  it('are asked together, so that an idle node wakes once for all', async () => {
    const { clock, asked, plan } = world();
    plan(link, routeTo(2, 3));
    await clock.advance(1_000);
    const counts = new Set<number>();
    for (let step = 0; step < 2_000; step++) {
      asked.length = 0;
      await clock.advance(10);
      counts.add(asked.length);
    }
    assert.deepEqual([...counts], [0, 2]);
  });

  it('cost no more than twenty questions a second, however many nodes there are', async () => {
    const { clock, asked, plan } = world();
    const many = Array.from({ length: 1_000 }, (_, at) => at + 2);
    plan(linkWith(...many.map((number) => peer(number))), routeTo(...many));
    await clock.advance(100_000);
    assert.ok(asked.length >= 1_000 && asked.length <= 2_100, `asked ${asked.length} times`);
  });
});
