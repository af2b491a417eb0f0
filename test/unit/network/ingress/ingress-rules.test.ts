import assert from 'node:assert/strict';
import { parseBlocks } from '../../../../src/model/network/ip.js';
import type { NetworkPeer, Route } from '../../../../src/model/types.js';
import type { DirectPeers } from '../../../../src/network/ingress/direct-routing/layer2-peers.js';
import { dnatTargets } from '../../../../src/network/ingress/dnat-targets.js';
import type { IngressConfig } from '../../../../src/network/ingress/ingress-rules.js';
import { LocalDnat } from '../../../../src/network/ingress/local-dnat.js';
import { computeDesiredState } from '../../../../src/network/kernel/desired-state.js';
import { ipv4Ruleset } from '../../../../src/network/kernel/nft-rules.js';
import { noTunnel, type ObservedState } from '../../../../src/network/kernel/observed-state.js';
import { findDifference, parseNftListing } from '../../../../src/network/tools/nft-listing.js';
import { renderChange } from '../../../../src/network/tools/nft-ruleset.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const peers = new Map<string, NetworkPeer>(
  [1, 2, 3].map((number) => [
    `node${number}`,
    {
      ID: `node${number}`,
      Number: number,
      Address: `192.168.0.${number}`,
      DataPathPort: 4789,
      EncryptionEpoch: 0,
      OtherAddresses: [],
      TunnelSubnets: ['100.96.0.0/14'],
    },
  ]),
);
const items = { peers, networks: new Map(), services: new Map() };
const endpoint = (node: number, Port: number, ContainerAddress = '172.17.0.2') => ({
  TaskID: `t${Port}`,
  NodeID: `node${node}`,
  Host: `192.168.0.${node}`,
  Port,
  ContainerAddress,
  LocalOnly: false,
});
const route = (Endpoints: Route['Endpoints'], init: Partial<Route> = {}): Route => ({
  ID: 'tcp/8080',
  ServiceID: 'web',
  ServiceName: 'web',
  Protocol: 'tcp',
  PublishedPort: 8080,
  TargetPort: 80,
  Endpoints,
  UsesSourceNat: false,
  Sticky: false,
  KeepsHttpUntouched: false,
  HostIPs: [],
  TakesBusyPort: false,
  ...init,
});
function localMaps(routes: Route[], dnat = new LocalDnat('node1', new ManualClock())) {
  dnat.update(routes);
  return dnat.current;
}
const ingress = (routes: Route[], init: Partial<IngressConfig> = {}): IngressConfig => ({
  routes,
  publishAddress: '',
  ...localMaps(routes),
  starting: new Set(),
  ending: new Set(),
  engineBridges: [],
  snatBridges: [],
  ...init,
});
const web = route([endpoint(1, 32_768), endpoint(2, 32_769), endpoint(3, 32_770, '')]);

describe('published ports in the kernel', () => {
  it('lead to local tasks directly, to others through the tunnel, and to a node without a tunnel at its own address', () => {
    const where = dnatTargets(web, { nodeID: 'node1', peers }).map(({ address, port, needsSnat }) => [
      address,
      port,
      needsSnat,
    ]);
    assert.deepEqual(where, [
      ['172.17.0.2', 80, false],
      ['100.96.0.2', 32_769, false],
      ['192.168.0.3', 32_770, true],
    ]);
    const { chains, sets } = ipv4Ruleset(items, 'node1', [], ingress([web]));
    assert.deepEqual(chains.get('pub_tcp_8080')?.rules, [
      'meta l4proto tcp counter name "pub_tcp_8080" ct mark set 0x53000000 dnat ip to numgen inc mod 3 map { 0 : 100.96.0.2 . 32769, 1 : 192.168.0.3 . 32770, 2 : 172.17.0.2 . 80 }',
    ]);
    assert.deepEqual([...sets.get('plain')!.elements.keys()], ['192.168.0.3 . 32770']);
    assert.deepEqual([...sets.get('inside')!.elements], [['tcp . 32768', '172.17.0.2 . 80']]);
    assert.deepEqual([...sets.get('marks')!.elements].at(0), ['02:53:00:00:00:02', '0x53000002']);
  });

  it('close a port that the engine has bound for a task, unless a service publishes it', () => {
    const boundPorts = new Map(['tcp/32768', 'udp/32769'].map((port) => [port, '192.168.0.1']));
    const shadowed = new Map([['udp/32769', '192.168.0.1']]);
    const { sets } = ipv4Ruleset(items, 'node1', [], ingress([web], { boundPorts, shadowed }));
    assert.deepEqual([...sets.get('engine_ports')!.elements.keys()], ['192.168.0.1 . tcp . 32768']);
  });

  it('lead to a node’s own address where something else on this host uses its tunnel address', () => {
    const { routes, engineBridges, snatBridges, ...rest } = ingress([web]);
    const observed: ObservedState = {
      ...noTunnel,
      encrypted: noTunnel,
      bridges: [],
      bypassing: [],
      foreign: [],
      subnets: parseBlocks(['100.96.0.2/32']),
      mtuOf: () => 1500,
      linkOf: () => undefined,
      foreignBridgeOf: () => undefined,
    };
    const inputs = { topology: items, nodeID: 'node1', routes, ingress: rest, hasPublishedPorts: true };
    const { rules } = computeDesiredState({ ...inputs, usesEncryption: false, supportsIPv6: false }, observed);
    const [rule = ''] = rules.ipv4.chains.get('pub_tcp_8080')!.rules;
    assert.ok(rule.includes('192.168.0.2 . 32769') && !rule.includes('100.96.0.2'), rule);
  });

  it('are reached at the addresses that they name alone, and between nodes through the tunnel alone', () => {
    const hidden = { LocalOnly: true };
    const endpoints = [1, 2, 3].map((node) => ({ ...endpoint(node, 61_000, node === 3 ? '' : undefined), ...hidden }));
    const db = route(endpoints, { HostIPs: ['127.0.0.1', '192.168.1.5', '::1'] });
    const self = peers.get('node1')!;
    const direct = {
      link: { self, device: 'eth0', peers },
      reachable: new Set(['node2']),
    } as unknown as DirectPeers;
    for (const way of [undefined, direct]) {
      const targets = dnatTargets(db, { nodeID: 'node1', peers, direct: way });
      assert.deepEqual(
        targets.map(({ address, port, previousAddresses }) => [address, port, previousAddresses]),
        [
          ['172.17.0.2', 80, []],
          ['100.96.0.2', 61_000, []],
        ],
      );
    }
    const { sets } = ipv4Ruleset(items, 'node1', [], ingress([db]));
    const keys = (name: string) => [...sets.get(name)!.elements.keys()];
    assert.deepEqual(keys('ports'), []);
    assert.deepEqual(keys('ports_at'), ['192.168.1.5 . tcp . 8080']);
    assert.deepEqual(keys('task_addresses'), ['172.17.0.2']);
    assert.deepEqual(keys('loopback_ports'), ['tcp . 8080', 'tcp . 61000']);
    assert.deepEqual([keys('inside'), keys('inside_tunnel')], [[], ['tcp . 61000']]);
    const all = ipv4Ruleset(items, 'node1', [], ingress([{ ...db, HostIPs: ['0.0.0.0'] }])).sets;
    assert.deepEqual([...all.get('ports')!.elements.keys()], ['tcp . 8080']);
  });

  it('use source NAT or sticky clients when the service asks for it', () => {
    const rule = (init: Partial<Route>) =>
      ipv4Ruleset(items, 'node1', [], ingress([{ ...web, ...init }])).chains.get('pub_tcp_8080')!.rules[0]!;
    assert.match(rule({ UsesSourceNat: true }), /ct mark set 0x53800000 /);
    assert.match(rule({ Sticky: true }), / dnat ip to jhash ip saddr mod 3 seed 0x53 map /);
  });

  it('use source NAT for clients on other nodes, whose packets would look forged on their way back', () => {
    const other = { ...peers.get('node2')!, OtherAddresses: ['100.101.0.2'] };
    const { sets } = ipv4Ruleset(
      { ...items, peers: new Map([...peers, ['node2', other]]) },
      'node1',
      [],
      ingress([web]),
    );
    assert.ok(sets.get('nodes')!.elements.has('100.101.0.2'));
  });

  it('are left to the user-space listener, which refuses, when they have no task', () => {
    const { chains, sets } = ipv4Ruleset(items, 'node1', [], ingress([route([])]));
    assert.ok(!chains.has('pub_tcp_8080'));
    assert.equal(sets.get('ports')!.elements.size, 0);
  });

  it('skip invalid endpoints, and never put anything but addresses into a rule', () => {
    const strange = ['', 'localhost', '1.2.3.4; drop', '::1', '1.2.3'].flatMap((text) => [
      { ...endpoint(1, 80), Host: text },
      { ...endpoint(1, 80), ContainerAddress: text === '' ? 'x' : text },
    ]);
    const wrong = [0, 70_000, 1.5, -1].map((Port) => endpoint(1, Port));
    assert.deepEqual(dnatTargets(route([...strange, ...wrong]), { nodeID: 'node1', peers }), []);
    assert.deepEqual(dnatTargets({ ...web, Protocol: 'sctp' }, { nodeID: 'node1', peers }), []);
    assert.equal(localMaps([route([...strange, ...wrong])]).localDnat.size, 0);
  });

  it('are updated by as much as has changed', () => {
    const many = (more: number) =>
      Array.from({ length: 500 }, (_, at) => {
        const endpoints = [endpoint(1, 40_000 + at), ...(at === 7 && more > 0 ? [endpoint(2, 32_769)] : [])];
        return route(endpoints, { ID: `tcp/${10_000 + at}`, PublishedPort: 10_000 + at });
      });
    const [before, after] = [0, 1].map((more) => ipv4Ruleset(items, 'node1', [], ingress(many(more))));
    assert.deepEqual(renderChange(before!, after!).trim().split('\n'), [
      'flush chain ip shoal pub_tcp_10007',
      'add rule ip shoal pub_tcp_10007 meta l4proto tcp counter name "pub_tcp_10007" ct mark set 0x53000000 dnat ip to numgen inc mod 2 map { 0 : 100.96.0.2 . 32769, 1 : 172.17.0.2 . 80 }',
    ]);
  });

  it('let other nodes reach a task for a while after it left rotation here, unless another task has its port by then', async () => {
    const clock = new ManualClock();
    const dnat = new LocalDnat('node1', clock);
    const entries = (...routes: Route[]) => [...localMaps(routes, dnat).localDnat];
    assert.deepEqual(entries(web), [['tcp . 32768', '172.17.0.2 . 80']]);
    assert.deepEqual(entries(route([])), [['tcp . 32768', '172.17.0.2 . 80']]);
    assert.deepEqual(entries(route([endpoint(1, 32_768, '172.17.0.9')])), [['tcp . 32768', '172.17.0.9 . 80']]);
    entries();
    await clock.advance(61_000);
    assert.deepEqual(entries(), []);
  });

  it('let other nodes reach a task before it is in rotation here, in place of a former one at its port', async () => {
    const clock = new ManualClock();
    const dnat = new LocalDnat('node1', clock);
    const entries = (...routes: Route[]) => [...localMaps(routes, dnat).localDnat];
    entries(web);
    entries(route([]));
    const started = { ...endpoint(1, 32_768, '172.17.0.9'), Protocol: 'tcp', TargetPort: 80 };
    assert.deepEqual([dnat.add([started]), dnat.add([started])], [true, false]);
    assert.deepEqual(entries(web), [['tcp . 32768', '172.17.0.9 . 80']], 'the route is outdated');
    assert.deepEqual(entries(route([])), [['tcp . 32768', '172.17.0.9 . 80']]);
    assert.deepEqual([dnat.add([{ ...started, LocalOnly: true }]), dnat.add([started])], [true, true]);
    await clock.advance(61_000);
    assert.deepEqual(entries(route([])), [], 'it never came into rotation');
    assert.equal(
      dnat.add([
        { ...started, Protocol: 'ip' },
        { ...started, ContainerAddress: '' },
      ]),
      false,
    );
  });
});

describe('the comparison with the kernel’s table', () => {
  const wanted = ipv4Ruleset(items, 'node1', [], ingress([web]));
  /** As nft 1.0.6 prints it: elements wrapped, rules in its own words. */
  const listing = (change: (text: string) => string = (text) => text) => {
    const sets = [...wanted.sets].map(([name, { kind, type, elements }]) => {
      const list = [...elements]
        .map(([key, value]) => (value === '' ? key : `${key} : ${value}`))
        .join(',\n\t\t\t     ');
      return `\t${kind} ${name} {\n\t\t${type}\n${list === '' ? '' : `\t\telements = { ${list} }\n`}\t}\n`;
    });
    const chains = [...wanted.chains].map(
      ([name, { hook, rules }]) =>
        `\tchain ${name} {\n${hook === '' ? '' : `\t\t${hook};\n`}${rules.map((rule) => `\t\t${rule} words\n`).join('')}\t}\n`,
    );
    return parseNftListing(change(`table ip shoal {\n${[...sets, ...chains].join('\n')}}\n`));
  };

  it('finds nothing when the table is unchanged', () => {
    assert.equal(findDifference(listing(), wanted), undefined);
  });

  it('finds what another program has removed or added', () => {
    const with_ = (from: string, to: string) =>
      findDifference(
        listing((text) => {
          assert.ok(text.includes(from), from);
          return text.replace(from, to);
        }),
        wanted,
      );
    assert.match(with_('tcp . 8080 : goto pub_tcp_8080', '')!, /set ports lacks tcp \. 8080/);
    assert.match(with_('192.168.0.1', '192.168.0.9')!, /set nodes lacks 192\.168\.0\.1/);
    assert.match(with_('{ 192.168.0.1', '{ 192.168.0.7, 192.168.0.1')!, /set nodes has 10 elements, not 9/);
    assert.match(with_('\tchain pub_tcp_8080', '\tchain theirs')!, /unexpected chain theirs/);
    assert.match(with_('\tchain clamp', '\tchain zclamp')!, /chain/);
    const rule = wanted.chains.get('clamp')!.rules[0]!;
    assert.match(with_(`\t\t${rule} words\n`, '')!, /chain clamp has 0 rules, not 1/);
    assert.equal(findDifference(parseNftListing(''), wanted)?.includes('is missing'), true);
  });
});
