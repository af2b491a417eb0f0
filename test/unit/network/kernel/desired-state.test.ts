import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { NetworkService } from '../../../../src/model/types.js';
import type { IngressConfig } from '../../../../src/network/ingress/ingress-rules.js';
import { parseReplyRules, replyRules } from '../../../../src/network/ingress/reply-routing.js';
import {
  directReplyTable,
  peerPairAddress as pairAddressOf,
  plainTunnel,
  replyTable,
  tunnelAddress6,
  tunnelAddress as tunnelAddressOf,
  tunnelMAC,
} from '../../../../src/network/kernel/identifiers.js';
import { ipv4Ruleset, ipv6Ruleset } from '../../../../src/network/kernel/nft-rules.js';
import { noTunnel, type ObservedTunnel } from '../../../../src/network/kernel/observed-state.js';
import { applyTunnel } from '../../../../src/network/overlay/apply-tunnel.js';
import { type DesiredTunnel, desiredTunnel } from '../../../../src/network/overlay/desired-tunnels.js';
import { diffCommands } from '../../../../src/network/overlay/ip-commands.js';
import { sysctlsFor } from '../../../../src/network/overlay/sysctls.js';
import type { NetworkTopology } from '../../../../src/network/routes/network-table.js';
import { type Ruleset, renderChange, renderRuleset } from '../../../../src/network/tools/nft-ruleset.js';
import { scaled } from '../../../helpers/seeds.js';

const end = (number: number) => ({ Number: number, TunnelSubnets: ['100.96.0.0/14'] });
const tunnelAddress = (number: number) => tunnelAddressOf(end(number));
const pairAddress = (one: number, other: number) => pairAddressOf(end(one), end(other));

const network = (number: number, more: object = {}) =>
  complete('Network', {
    ID: `net${number}`,
    Number: number,
    Spec: { Name: `net${number}`, ...more },
    IPAMOptions: { Configs: [{ Subnet: `10.0.${number}.0/24`, Gateway: `10.0.${number}.1` }] },
  });
const peer = (number: number) => ({
  ID: `node${number}`,
  Number: number,
  Address: `192.168.0.${number}`,
  DataPathPort: 4789,
  EncryptionEpoch: 0,
  OtherAddresses: [],
  TunnelSubnets: ['100.96.0.0/14'],
});
/** With IPv6, and one more segment of each. */
const dual = (number: number, more: object = {}) => {
  const base = network(number, { IPv6Enabled: true, ...more });
  const Configs = [
    ...base.IPAMOptions!.Configs,
    { Subnet: `10.1.${number}.0/24`, Gateway: `10.1.${number}.1` },
    { Subnet: `fd00:0:0:${number}::/64`, Gateway: `fd00:0:0:${number}::1` },
    { Subnet: `fd01:0:0:${number}::/64`, Gateway: `fd01:0:0:${number}::1` },
  ];
  return complete('Network', { ...base, IPAMOptions: { Configs } });
};
const withIPv6 = (one: NetworkService, on: number): NetworkService => ({
  ...one,
  VirtualIP6: `fd00:0:0:${on}::ffff`,
  Endpoints: one.Endpoints.map((endpoint) => ({
    ...endpoint,
    Address6: `fd0${endpoint.NodeID === 'node3' ? 1 : 0}:0:0:${on}::${endpoint.Address.split('.').at(-1)}`,
  })),
});
const service = (id: string, on: number, tasks: [node: number, host: number, serving?: boolean][]): NetworkService => ({
  ID: `net${on}/${id}`,
  NetworkID: `net${on}`,
  ServiceID: id,
  ServiceName: id,
  VirtualIP: `10.0.${on}.254`,
  VirtualIP6: '',
  Sticky: false,
  KeepsHttpUntouched: false,
  Endpoints: tasks.map(([node, host, Serving = true]) => ({
    TaskID: `t${host}`,
    NodeID: `node${node}`,
    Address: `10.0.${on}.${host}`,
    Address6: '',
    Serving,
    Hostname: '',
    Aliases: [],
    Nameservers: [],
    Name: `${id}.${host}`,
    ContainerID: '',
  })),
});
const items = (services: NetworkService[], networks = [network(1), network(2)]): NetworkTopology => ({
  peers: new Map([1, 2, 3].map((number) => [`node${number}`, peer(number)])),
  networks: new Map(networks.map((one) => [one.ID, one])),
  services: new Map(services.map((one) => [one.ID, one])),
});
/** What the kernel has once the lines were carried out. */
function carriedOut(lines: string[], before: ObservedTunnel): ObservedTunnel {
  let { tunnel } = before;
  const [neighbours, forwarding, routes] = [before.neighbours, before.forwarding, before.routes].map(
    (map) => new Map(map),
  ) as [Map<string, string>, Map<string, string>, Map<string, string>];
  const oneWay = new Set(before.portsWithoutHairpin);
  const [returns, returnRules] = [new Map(before.replyRoutes), new Set(before.replyRules)];
  const [proxies, direct] = [new Set(before.neighbourProxies), new Set(before.directRoutes)];
  for (const line of lines) {
    const word = line.split(' ');
    const after = (name: string) => word[word.indexOf(name) + 1] ?? '';
    const [kind, action] = word;
    if (kind === 'link' && action === 'del') {
      tunnel = undefined;
      for (const map of [neighbours, forwarding, routes, returns]) map.clear();
    } else if (kind === 'link' && action === 'add') {
      assert.equal(tunnel, undefined);
      const [mac, local] = [after('address'), after('local')];
      tunnel = { mac, local, port: Number(after('dstport')), mtu: Number(after('mtu')), isUp: false, addresses: [] };
    } else if (line.endsWith(' up')) {
      tunnel!.isUp = true;
      routes.clear();
      returns.clear();
    } else if (line.includes(' set shv0 mtu ')) tunnel!.mtu = Number(after('mtu'));
    else if (line.endsWith('hairpin on')) oneWay.delete(after('dev'));
    else if (word[2] === 'proxy') {
      const proxy = word.slice(3).join(' ');
      assert.equal(proxies.has(proxy), action === 'del', line);
      if (action === 'del') proxies.delete(proxy);
      else proxies.add(proxy);
    } else if (kind === 'rule') {
      const rule = word.slice(2).join(' ');
      assert.equal(returnRules.has(rule), action === 'del', line);
      if (action === 'del') returnRules.delete(rule);
      else returnRules.add(rule);
    } else if (line.includes(' dev eth')) {
      const route = line.replace(/^route \w+ /, '').replace(' onlink proto 83', '');
      assert.equal(direct.has(route), action === 'del', line);
      if (action === 'del') direct.delete(route);
      else direct.add(route);
    } else if (line.includes(' table ')) {
      const table = Number(after('table'));
      if (action === 'del') assert.ok(returns.delete(table), `${line}: there is none`);
      else returns.set(table, after('via'));
    } else if (kind === 'addr') {
      const rest = tunnel!.addresses.filter((address) => address !== word[2]);
      tunnel!.addresses = action === 'add' ? [...rest, word[2]!] : rest;
    } else {
      const map = kind === 'neigh' ? neighbours : kind === 'fdb' ? forwarding : routes;
      const key = word[2]!.replace(/\/(32|128)$/, '');
      if (action === 'del') assert.ok(map.delete(key), `${line}: there is none`);
      else
        map.set(
          key,
          kind === 'neigh' ? after('lladdr') : kind === 'fdb' ? after('dst') : line.includes('via') ? after('via') : '',
        );
    }
  }
  return {
    tunnel,
    neighbours,
    forwarding,
    routes,
    neighbourProxies: proxies,
    replyRoutes: returns,
    replyRules: returnRules,
    directRoutes: direct,
    portsWithoutHairpin: [...oneWay],
  };
}

describe('the desired state of overlay networks', () => {
  const web = service('web', 1, [
    [1, 2],
    [2, 3],
    [3, 4, false],
  ]);

  it('has a tunnel to every other node, and routes to the remote addresses and virtual IPs of local networks', () => {
    const desired = desiredTunnel(items([web, service('db', 2, [[2, 9]])]), 'node1', [network(1)], 1450, false, true);
    assert.deepEqual(desired.tunnel, {
      address: '100.96.0.1',
      address6: '',
      mac: '02:53:00:00:00:01',
      local: '192.168.0.1',
      port: 4789,
      mtu: 1450,
    });
    assert.deepEqual(
      desired.peers.map((one) => one.underlay),
      ['192.168.0.2', '192.168.0.3'],
    );
    assert.deepEqual(Object.fromEntries(desired.remoteAddresses), {
      '10.0.1.3': '100.96.0.2',
      '10.0.1.4': '100.96.0.3',
    });
    assert.deepEqual([...desired.virtualIPs], ['10.0.1.254']);
  });

  it('includes IPv6 for networks that have it: routes, and neighbour proxies for remote addresses', () => {
    const one = withIPv6(web, 1);
    const desired = (supportsIPv6: boolean) =>
      desiredTunnel(
        items([one, service('db', 2, [[2, 9]])], [dual(1), network(2)]),
        'node1',
        [dual(1)],
        1450,
        false,
        supportsIPv6,
      );
    const { tunnel, peers, remoteAddresses, virtualIPs, neighbourProxies, bridges, bridges6 } = desired(true);
    assert.equal(tunnel?.address6, 'fd53:686f:616c::1');
    assert.deepEqual(
      peers.map(({ address6 }) => address6),
      ['fd53:686f:616c::2', 'fd53:686f:616c::3'],
    );
    assert.deepEqual(Object.fromEntries(remoteAddresses), {
      '10.0.1.3': '100.96.0.2',
      'fd00:0:0:1::3': 'fd53:686f:616c::2',
      '10.0.1.4': '100.96.0.3',
      'fd01:0:0:1::4': 'fd53:686f:616c::3',
    });
    assert.deepEqual([...virtualIPs], ['10.0.1.254', 'fd00:0:0:1::ffff']);
    assert.deepEqual([...neighbourProxies].sort(), [
      'fd00:0:0:1::3 dev shl1',
      'fd00:0:0:1::ffff dev shl1',
      'fd01:0:0:1::4 dev shl1_1',
    ]);
    assert.deepEqual(
      [bridges, bridges6],
      [
        ['shl1', 'shl1_1'],
        ['shl1', 'shl1_1'],
      ],
    );
    const without = desired(false);
    assert.deepEqual([without.tunnel?.address6, without.neighbourProxies.size, without.bridges6], ['', 0, []]);
    assert.ok([...without.remoteAddresses.keys(), ...without.virtualIPs].every((address) => !address.includes(':')));
    const settings = new Map(sysctlsFor(desired(true), false));
    assert.equal(settings.get('net/ipv6/conf/shv0/disable_ipv6'), '0');
    for (const name of ['shl1', 'shl1_1']) assert.equal(settings.get(`net/ipv6/conf/${name}/proxy_ndp`), '1');
    assert.equal(new Map(sysctlsFor(without, false)).get('net/ipv6/conf/all/forwarding'), undefined);
  });

  it('has an address of every tunnel subnet while nodes move from one to another', () => {
    const topology = items([web]);
    const TunnelSubnets = ['246.196.0.0/14', '100.96.0.0/14'];
    const peers = new Map([...topology.peers].map(([id, one]) => [id, { ...one, TunnelSubnets }]));
    const desired = desiredTunnel({ ...topology, peers }, 'node1', [network(1)], 1450, false, true);
    const commands = diffCommands(desired, noTunnel).ip;
    const added = commands.filter((line) => line.startsWith('addr add ')).map((line) => line.split(' ')[2]);
    assert.deepEqual(added, ['246.196.0.1/32', '100.96.0.1/32']);
    const routes = commands.filter((line) => / (246\.196|100\.96)\.0\.2(\/32)? dev shv0/.test(line));
    assert.ok(routes.length >= 2, commands.join('\n'));
  });

  it('is empty without networks, or before the node’s own address is known', () => {
    assert.equal(desiredTunnel(items([], []), 'node1', [], 1450, false, true).tunnel, undefined);
    const strange = desiredTunnel(items([web]), 'node9', [], 1450, true, true);
    assert.deepEqual([strange.tunnel, strange.peers, strange.remoteAddresses.size], [undefined, [], 0]);
  });

  it('has unique addresses for every node, up to the highest number', () => {
    assert.deepEqual([tunnelAddress(65_000), tunnelMAC(65_000)], ['100.96.253.232', '02:53:00:00:fd:e8']);
  });
});

describe('the commands that apply the desired state', () => {
  const number = fc.integer({ min: 1, max: 6 });
  const map = <T>(value: fc.Arbitrary<T>) =>
    fc.array(fc.tuple(number, value), { maxLength: 6 }).map((all) => new Map(all));
  const byName = (from: Map<number, number>, key: (at: number) => string, value: (at: number) => string) =>
    new Map([...from].map(([at, to]) => [key(at), value(to)]));
  const desired: fc.Arbitrary<DesiredTunnel> = fc
    .record({
      self: fc.option(number),
      peers: map(number),
      remote: map(number),
      virtual: fc.uniqueArray(number),
      back: map(number),
      isDual: fc.boolean(),
      proxies: fc.uniqueArray(number),
      past: map(number),
    })
    .map(({ self, peers, remote, virtual, back, isDual, proxies, past }) => ({
      via: plainTunnel,
      tunnel:
        self === null
          ? undefined
          : {
              address: tunnelAddress(self),
              address6: isDual ? tunnelAddress6(self) : '',
              mac: tunnelMAC(self),
              local: '192.168.0.1',
              port: 4789,
              mtu: 1400 + self,
            },
      peers: [...peers].map(([at, to]) => ({
        address: tunnelAddress(at + 10),
        address6: isDual ? tunnelAddress6(at + 10) : '',
        mac: tunnelMAC(at + 10),
        underlay: `192.168.0.${to}`,
      })),
      remoteAddresses: byName(
        remote,
        (at) => (isDual ? `fd00::${at}` : `10.0.1.${at}`),
        (to) => (isDual ? tunnelAddress6(to + 10) : tunnelAddress(to + 10)),
      ),
      virtualIPs: new Set(virtual.map((at) => `10.0.2.${at}`)),
      bridges: [],
      bridges6: [],
      neighbourProxies: new Set(proxies.map((at) => `fd00::${at} dev shl1`)),
      replyRoutes:
        self === null ? new Map() : new Map([...back].map(([at, to]) => [replyTable(at), tunnelAddress(to)])),
      replyRules: replyRules(
        self === null ? [] : [...[...back.keys()].map(replyTable), ...[...past.keys()].map(directReplyTable)],
      ),
      directRoutes: new Set(
        self === null ? [] : [...past].map(([at, to]) => `${pairAddress(9, at)} via 192.168.0.${to} dev eth0`),
      ),
      fallbackRoutes: new Map(
        self === null ? [] : [...past.keys()].map((at) => [pairAddress(9, at), tunnelAddress(at)]),
      ),
    }));
  const actual: fc.Arbitrary<ObservedTunnel> = fc
    .record({
      self: fc.option(number),
      isUp: fc.boolean(),
      mtu: number,
      fdb: map(number),
      routes: map(number),
      back: map(number),
      rules: fc.uniqueArray(number),
      ports: fc.uniqueArray(number),
      proxied: fc.uniqueArray(number),
      past: map(number),
    })
    .map(({ self, isUp, mtu, fdb, routes, back, rules, ports, proxied, past }) =>
      self === null
        ? { ...noTunnel, replyRules: replyRules(rules.map(directReplyTable)) }
        : {
            tunnel: {
              mac: tunnelMAC(self),
              local: '192.168.0.1',
              port: 4789,
              mtu: 1400 + mtu,
              isUp,
              addresses: [`${tunnelAddress(self + 1)}/32`, `${tunnelAddress6(self)}/128`],
            },
            neighbours: byName(
              fdb,
              (at) => tunnelAddress(at + 10),
              (to) => tunnelMAC(to + 10),
            ),
            forwarding: byName(
              fdb,
              (at) => tunnelMAC(at + 10),
              (to) => `192.168.0.${to}`,
            ),
            routes: byName(
              routes,
              (at) => `10.0.${(at % 2) + 1}.${at}`,
              (to) => (to % 2 ? '' : tunnelAddress(to + 10)),
            ),
            neighbourProxies: new Set(proxied.map((at) => `fd00::${at} dev shl1`)),
            replyRoutes: new Map([...back].map(([at, to]) => [replyTable(at), tunnelAddress(to)])),
            replyRules: replyRules(rules.map(replyTable)),
            directRoutes: new Set([...past].map(([at, to]) => `${pairAddress(9, at)} via 192.168.0.${to} dev eth1`)),
            portsWithoutHairpin: ports.map((at) => `veth${at}`),
          },
    );

  it('route marked packets by their table, direct routes first, and let all other packets skip those rules', () => {
    const rules = replyRules([replyTable(2), directReplyTable(2)]);
    assert.deepEqual(
      [...rules],
      [
        'pref 5301 nop',
        'pref 5298 not fwmark 0x53000000/0xff000000 goto 5301',
        'pref 5300 fwmark 0x53000002/0xff00ffff lookup 1392508930',
        'pref 5299 fwmark 0x53200002/0xff20ffff lookup 1394606082',
      ],
    );
    const listed = [
      { priority: 0, table: 'local' },
      { priority: 5298, fwmark: '0x53000000', goto: 5301 },
      { priority: 5298, fwmark: '0x1', table: '77' },
      { priority: 5299, table: '1394606082' },
      { priority: 5300, table: '1392508930' },
      { priority: 5300, table: '77' },
      { priority: 5301, nop: null },
      { priority: 5301, table: '77' },
    ];
    assert.deepEqual(parseReplyRules(listed), rules);
  });

  it('fail with advice when another program has the VXLAN identifier or the UDP port', async () => {
    const kernel = desiredTunnel(items([], [network(1)]), 'node1', [network(1)], 1450, true, false);
    for (const [said, expected] of [
      [
        'Error: A VXLAN device with the specified VNI already exists.',
        /^VXLAN 4096 at UDP port 4789 belongs .* --data-path-port$/,
      ],
      [
        'RTNETLINK answers: Address already in use',
        /^UDP port 4789 is in use by another program; .* --data-path-port$/,
      ],
      ['RTNETLINK answers: Operation not permitted', /^RTNETLINK answers: Operation not permitted$/],
    ] as const) {
      const run = () => Promise.reject(new ShoalError('unavailable', said));
      const tools = {
        run,
        setSysctl: async () => {},
        sysctl: () => undefined,
        hasDevice: () => false,
        legacyTables: () => [],
      };
      await assert.rejects(applyTunnel(kernel, noTunnel, { isResync: true, balancesPorts: false }, tools), {
        message: expected,
      });
    }
  });

  it('lead from any state to the desired one, and are empty once it is reached', async () => {
    await fc.assert(
      fc.property(desired, actual, (wanted, found) => {
        const { ip, bridge } = diffCommands(wanted, found);
        const after = carriedOut([...ip, ...bridge], found);
        assert.deepEqual(diffCommands(wanted, after), { ip: [], bridge: [] });
        assert.deepEqual(after.neighbourProxies, wanted.neighbourProxies);
        assert.equal(after.tunnel === undefined, wanted.tunnel === undefined);
        assert.deepEqual([after.replyRules, after.directRoutes], [wanted.replyRules, wanted.directRoutes]);
        if (wanted.tunnel === undefined) return;
        assert.deepEqual(
          new Set(after.neighbours.keys()),
          new Set(wanted.peers.flatMap(({ address, address6 }) => [address, address6].filter((one) => one !== ''))),
        );
        for (const [address, gateway] of [...wanted.remoteAddresses, ...wanted.fallbackRoutes])
          assert.equal(after.routes.get(address), gateway);
        assert.deepEqual(after.portsWithoutHairpin, []);
      }),
      { numRuns: scaled(500) },
    );
  });
});

const noRoutes: IngressConfig = {
  routes: [],
  publishAddress: '',
  localDnat: new Map(),
  starting: new Set(),
  ending: new Set(),
  engineBridges: [],
  snatBridges: [],
};

describe('the nftables rules', () => {
  const rules = (services: NetworkService[], localNetworks = [network(1), network(2)]) =>
    ipv4Ruleset(items(services), 'node1', localNetworks, undefined);
  const web = (...serving: boolean[]) =>
    service(
      'web',
      1,
      serving.map((one, at) => [1, at + 2, one]),
    );

  it('balance a virtual IP over the running tasks, and refuse connections when there are none', () => {
    const chain = (service: NetworkService) => rules([service]).chains.get('vip_1_web')?.rules;
    assert.deepEqual(chain(web(true, false, true)), [
      'ct mark set 0x53400000 dnat to numgen inc mod 2 map { 0 : 10.0.1.2, 1 : 10.0.1.4 }',
    ]);
    assert.deepEqual(chain({ ...web(true, true), Sticky: true }), [
      'ct mark set 0x53400000 dnat to jhash ip saddr mod 2 seed 0x53 map { 0 : 10.0.1.2, 1 : 10.0.1.3 }',
    ]);
    assert.deepEqual(chain(web(false)), []);
  });

  it('cover only the networks that are on this node', () => {
    const { sets, chains } = rules([web(true)], [network(2)]);
    assert.deepEqual([...sets.get('subnets')!.elements.keys()], ['10.0.2.0/24']);
    assert.equal(sets.get('virtual')!.elements.size, 0);
    assert.ok(![...chains.keys()].some((name) => name.startsWith('vip_')));
  });

  it('drop packets within a network that are not of its subnet', () => {
    const { sets, chains } = rules([]);
    assert.deepEqual(
      [...sets.get('within')!.elements.values()],
      Array(3).fill('jump net_1').concat(Array(3).fill('jump net_2')),
    );
    const forward = chains.get('forward')!.rules;
    const passing = forward.indexOf('iifname . oifname vmap @within');
    assert.ok(passing >= 0 && passing < forward.indexOf('oifname @ours drop'));
  });

  it('have a table of their own for networks with IPv6', () => {
    const one = withIPv6(web(true, true), 1);
    const all = items([one], [dual(1), network(2)]);
    assert.equal(ipv6Ruleset(items([web(true)]), 'node1', [network(1)], undefined), undefined);
    const rules6 = ipv6Ruleset(all, 'node1', [dual(1, { Internal: true }), network(2)], undefined)!;
    assert.match(renderRuleset(rules6), /^table ip6 shoal\ndelete table ip6 shoal\ntable ip6 shoal \{\n/);
    assert.doesNotMatch(renderRuleset(rules6), /ipv4_addr|\bip [sd]addr|10\.0\./);
    const { sets, chains } = rules6;
    assert.deepEqual(
      [...sets.get('virtual')!.elements.keys()],
      ['"shl1" . fd00:0:0:1::ffff', '"shl1_1" . fd00:0:0:1::ffff'],
    );
    assert.deepEqual(chains.get('vip_1_web')?.rules, [
      'ct mark set 0x53400000 dnat to numgen inc mod 2 map { 0 : fd00:0:0:1::2, 1 : fd00:0:0:1::3 }',
    ]);
    assert.deepEqual([...sets.get('internal')!.elements.keys()], ['"shl1"', '"shl1_1"']);
    assert.match(chains.get('net_1')!.rules.join('\n'), /nd-neighbor-solicit/);
  });

  it('let only containers that are on another network too leave through an internal network', () => {
    const networks = [network(1, { Internal: true }), dual(2), dual(3, { Internal: true })];
    const places = (on: number, ...tasks: [node: number, host: number][]) => withIPv6(service('s', on, tasks), on);
    const services = [
      places(1, [1, 2], [1, 3], [1, 4], [2, 5]),
      places(2, [1, 2], [2, 5], [1, 6]),
      places(3, [1, 2], [1, 3]),
    ];
    const known = items(services, networks);
    const outOf = ({ sets }: Ruleset) => [...sets.get('ways_out')!.elements.keys()].sort();
    const waysOf = (addresses: string[], ...bridges: string[]) =>
      bridges.flatMap((bridge) => addresses.map((address) => `"${bridge}" . ${address}`)).sort();
    assert.deepEqual(
      outOf(ipv4Ruleset(known, 'node1', networks, undefined)),
      waysOf(['10.0.1.2', '10.0.2.2', '10.0.3.2'], 'shl1', 'shl3', 'shl3_1'),
    );
    assert.deepEqual(
      outOf(ipv6Ruleset(known, 'node1', networks, undefined)!),
      waysOf(['fd00:0:0:2::2', 'fd00:0:0:3::2'], 'shl3', 'shl3_1'),
    );
    // A container of the node's user has a task for each network.
    const [inside, outside] = [service('a', 1, [[1, 7]]), service('b', 2, [[1, 8]])].map((one) => ({
      ...one,
      Endpoints: one.Endpoints.map((endpoint) => ({ ...endpoint, ContainerID: 'c' })),
    }));
    const own = ipv4Ruleset(items([inside!, outside!], networks), 'node1', networks, undefined);
    assert.deepEqual(outOf(own), waysOf(['10.0.1.7', '10.0.2.8'], 'shl1'));
  });

  it('connect the segments of a network with each other, and with nothing else', () => {
    const { sets, chains } = ipv4Ruleset(items([], [dual(1)]), 'node1', [dual(1)], undefined);
    const names = ['"shl1"', '"shl1_1"'];
    const ways = names.flatMap((from) => [
      ...names.map((to) => `${from} . ${to}`),
      `${from} . "shv0"`,
      `"shv0" . ${from}`,
    ]);
    assert.deepEqual([...sets.get('within')!.elements.keys()].sort(), ways.sort());
    assert.match(chains.get('net_1')!.rules[0]!, /^ip saddr \{ 10\.0\.1\.0\/24, 10\.1\.1\.0\/24 \} ip daddr \{ 10\.0/);
  });

  it('are updated by as much as has changed', () => {
    const many = Array.from({ length: 500 }, (_, at) => ({
      ...web(true),
      ID: `net1/s${at}`,
      ServiceID: `s${at}`,
      VirtualIP: `10.0.1.${at % 250}`,
    }));
    const before = rules(many);
    assert.equal(renderChange(before, rules(many)), '');
    const after = rules(many.map((one, at) => (at === 7 ? { ...one, Endpoints: web(true, true).Endpoints } : one)));
    assert.deepEqual(renderChange(before, after).trim().split('\n'), [
      'flush chain ip shoal vip_1_s7',
      'add rule ip shoal vip_1_s7 ct mark set 0x53400000 dnat to numgen inc mod 2 map { 0 : 10.0.1.2, 1 : 10.0.1.3 }',
      'add element ip shoal itself { 10.0.1.3 . 10.0.1.3 }',
    ]);
  });

  it('use features that only published ports need only where the kernel balances these', () => {
    const special = ['ct zone', 'notrack', 'fib ', 'ct mark set ether saddr', 'type route hook'];
    const found = (text: string) => special.filter((words) => text.includes(words));
    const all = items([web(true)]);
    assert.deepEqual(found(renderRuleset(ipv4Ruleset(all, 'node1', [network(1)], undefined))), []);
    assert.deepEqual(found(renderRuleset(ipv4Ruleset(all, 'node1', [network(1)], noRoutes))), special);
    const settings = (balancesPorts: boolean) =>
      [...sysctlsFor({ via: plainTunnel, tunnel: undefined, bridges: ['shl1'], bridges6: [] }, balancesPorts)].map(
        ([path, value]) => `${path}=${value}`,
      );
    assert.deepEqual(
      settings(true).filter((line) => !settings(false).includes(line)),
      ['net/netfilter/nf_conntrack_acct=1'],
    );
    assert.ok(settings(false).includes('net/ipv4/conf/shl1/route_localnet=0'));
  });

  it('remove a chain after the map elements that refer to it', () => {
    const lines = renderChange(rules([web(true)]), rules([]))
      .trim()
      .split('\n');
    const element = lines.findIndex((line) => line.startsWith('delete element ip shoal virtual '));
    assert.ok(element >= 0 && element < lines.indexOf('delete chain ip shoal vip_1_web'));
    const whole = renderRuleset(rules([]) as Ruleset);
    assert.match(whole, /^table ip shoal\ndelete table ip shoal\ntable ip shoal \{\n/);
    assert.ok(!whole.includes('vip_1_web'));
  });
});
