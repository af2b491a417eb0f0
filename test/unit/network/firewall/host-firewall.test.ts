import assert from 'node:assert/strict';
import type { Logger } from 'winston';
import { formatBlock } from '../../../../src/model/network/ip.js';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import {
  findFilteredSubnets,
  HostFirewall,
  type HostFirewallOptions,
} from '../../../../src/network/firewall/host-firewall.js';
import { parseIptables } from '../../../../src/network/firewall/parse-iptables.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

/** As Tailscale has them, around its rules for its own address. */
const tailscale = `-P INPUT ACCEPT
-P FORWARD ACCEPT
-P OUTPUT ACCEPT
-N ts-forward
-N ts-input
-A INPUT -j ts-input
-A FORWARD -j ts-forward
-A ts-forward -i tailscale0 -j MARK --set-xmark 0x40000/0xff0000
-A ts-forward -m mark --mark 0x40000/0xff0000 -j ACCEPT
-A ts-forward -s 100.64.0.0/10 -o tailscale0 -j DROP
-A ts-forward -o tailscale0 -j ACCEPT
-A ts-input -s 100.101.0.1/32 -i lo -j ACCEPT
-A ts-input -s 100.115.92.0/23 ! -i tailscale0 -j RETURN
-A ts-input -s 100.64.0.0/10 ! -i tailscale0 -m comment --comment "not \\"ours\\"" -j DROP
`;
const subnetsOf = (rules: string) =>
  findFilteredSubnets(parseIptables(rules.trim().split('\n'), 'iptables-legacy')).map(({ subnet }) =>
    formatBlock(subnet),
  );

/** What `nft -j` says of the table, with these expressions as the rules of its chain. */
const table = (chain: object, ...rules: object[][]) =>
  JSON.stringify({
    nftables: [
      { metainfo: { version: '1.0.6' } },
      { chain: { family: 'inet', table: 'filter', name: 'guard', handle: 1, type: 'filter', prio: 0, ...chain } },
      ...rules.map((expr) => ({ rule: { family: 'inet', table: 'filter', chain: 'guard', expr } })),
    ],
  });
const is = (left: object, right: unknown, op = '==') => ({ match: { op, left, right } });
const established = is({ ct: { key: 'state' } }, ['established', 'related'], 'in');
const source = { payload: { protocol: 'ip', field: 'saddr' } };
const marked = is({ meta: { key: 'mark' } }, { prefix: { addr: 0x53000000, len: 8 } });

/** A machine with the tunnel and one table of nft. What it said at two looks. */
async function firewallWith(listing: string, legacy?: string, more: Partial<HostFirewallOptions> = {}) {
  const said: [string, { rule: string; remedy?: string }][] = [];
  const tools: KernelTools = {
    run: async (command, args) => {
      if (command === 'iptables-legacy') return args.includes('-S') ? legacy! : '';
      if (args.includes('tables')) return '{"nftables":[{"table":{"family":"inet","name":"filter","handle":1}}]}';
      return listing;
    },
    setSysctl: async () => {},
    sysctl: () => undefined,
    hasDevice: () => true,
    legacyTables: (family) => (legacy === undefined || family === 'ip6' ? [] : ['filter']),
  };
  const clock = new ManualClock();
  const log = { warn: (words: string, about: { rule: string }) => said.push([words, about]) } as unknown as Logger;
  const firewall = new HostFirewall({ tools, tunnelSubnets: () => ['100.96.0.0/14'], clock, log, ...more });
  const subnets = await firewall.filteredSubnets();
  assert.equal(said.length, 0, 'our own rules may be on their way');
  await clock.advance(60_000);
  await firewall.filteredSubnets();
  return { said, subnets };
}

describe('a firewall whose rules cannot be listed', () => {
  it('is a limitation of the node', async () => {
    const clock = new ManualClock();
    const limitations = new NodeLimitations(clock);
    const tools = {
      run: () => Promise.reject(new Error('timed out')),
      legacyTables: () => [],
    } as unknown as KernelTools;
    await firewallWith('', undefined, { tools, limitations, log: { warn() {} } as unknown as Logger });
    await clock.advance(60_000);
    assert.deepEqual(limitations.list(), [{ Code: 'firewall-unreadable', Reason: 'timed out', Subjects: [] }]);
  });
});

describe('subnets that a firewall of another program filters', () => {
  it('are all of 100.64.0.0/10 with Tailscale, which drops what does not come by its device', () => {
    assert.deepEqual(subnetsOf(tailscale), ['100.64.0.0/10']);
  });

  it('are no others than such as our devices would have to do with', () => {
    const filter = (...rules: string[]) => subnetsOf(['-P INPUT DROP', '-P FORWARD DROP', ...rules].join('\n'));
    assert.deepEqual(filter('-A FORWARD -s 10.8.0.0/16 -j DROP'), ['10.8.0.0/16']);
    assert.deepEqual(filter('-A FORWARD -d 10.8.0.0/16 -j REJECT --reject-with icmp-port-unreachable'), [
      '10.8.0.0/16',
    ]);
    for (const rules of [
      ['-A FORWARD -s 10.0.0.0/8 -i eth0 -j DROP'],
      ['-A FORWARD ! -s 10.8.0.0/16 -j DROP'],
      ['-A FORWARD -s 10.8.0.0/16 -p tcp -m tcp --dport 25 -j DROP'],
      ['-A FORWARD -s 10.8.0.0/16 -m set --match-set bad src -j DROP'],
      ['-A FORWARD -s 10.8.0.0/16 -m conntrack --ctstate INVALID -j DROP'],
      ['-A FORWARD -s 203.0.113.7/32 -j DROP'],
      ['-A FORWARD -m mark --mark 0x53000000/0xff000000 -j ACCEPT', '-A FORWARD -s 10.8.0.0/16 -j DROP'],
      ['-A FORWARD -s 10.8.0.0/16 -j ACCEPT'],
      ['-A FORWARD -m comment --comment -j -j ACCEPT', '-A FORWARD -s 10.8.0.0/16 -j DROP'],
    ]) {
      assert.deepEqual(filter(...rules), [], rules.join());
    }
  });

  it('are found in tables of nft too', async () => {
    const vpn = is({ meta: { key: 'iifname' } }, 'tailscale0*', '!=');
    const range = is(source, { prefix: { addr: '100.64.0.0', len: 10 } });
    const listing = table({ hook: 'input', policy: 'accept' }, [vpn, range, { counter: {} }, { drop: null }]);
    const { said, subnets } = await firewallWith(listing);
    assert.deepEqual(subnets, ['100.64.0.0/10']);
    assert.match(said[0]![0], /drops 100\.64\.0\.0\/10, which contains addresses of the nodes' tunnels/);
    assert.equal(
      said[0]![1].rule,
      'nft table inet filter, chain guard: not iifname tailscale0* ip saddr 100.64.0.0/10 drop',
    );
  });
});

describe('a firewall of another program that drops what it does not know', () => {
  const ssh = is({ payload: { protocol: 'tcp', field: 'dport' } }, { set: [22, { range: [80, 90] }] });

  it('is reported with what it drops, and how to change it', async () => {
    const listing = table(
      { hook: 'forward', policy: 'drop' },
      [established, { accept: null }],
      [ssh, { accept: null }],
    );
    const { said } = await firewallWith(listing);
    assert.deepEqual(
      said.map(([words]) => words.replace('a firewall rule of another program drops ', '')),
      [
        'packets from other nodes to containers',
        'packets from containers to other nodes',
        'packets from clients to published ports of other nodes',
      ],
    );
    assert.deepEqual(said[0]![1], {
      rule: 'nft table inet filter, chain guard: policy drop',
      remedy: 'nft insert rule inet filter guard meta mark and 0xff000000 == 0x53000000 accept',
    });
  });

  it('is reported when it drops DNS queries of containers', async () => {
    const { said } = await firewallWith(
      table({ hook: 'input', policy: 'drop' }, [established, { accept: null }], [ssh, { accept: null }]),
    );
    assert.deepEqual(
      said.map(([words]) => words),
      ['a firewall rule of another program drops DNS queries of containers'],
    );
  });

  it('is asked about a bridge that the node has, and about none without', async () => {
    const known = is({ meta: { key: 'iifname' } }, 'shl7');
    const listing = table(
      { hook: 'input', policy: 'drop' },
      [established, { accept: null }],
      [known, { accept: null }],
    );
    for (const bridge of ['shl7', undefined]) {
      assert.deepEqual((await firewallWith(listing, undefined, { bridge: () => bridge })).said, []);
    }
    assert.equal((await firewallWith(listing, undefined, { bridge: () => 'shl8' })).said.length, 1);
  });

  it('is in nobody’s way once it knows our mark, and nothing is said where that cannot be told', async () => {
    const unknown = is({ fib: { result: 'type', flags: ['saddr'] } }, 'local');
    for (const rule of [[marked], [unknown]]) {
      const listing = table({ hook: 'forward', policy: 'drop' }, [...rule, { accept: null }]);
      assert.deepEqual((await firewallWith(listing)).said, []);
    }
  });

  it('is in nobody’s way where a rule may let through what asks for something without a value', async () => {
    const open = table({ hook: 'forward', policy: 'accept' });
    const rules = '-P FORWARD DROP\n-A FORWARD -m physdev --physdev-is-bridged -j ACCEPT\n';
    assert.deepEqual((await firewallWith(open, rules)).said, []);
  });

  it('is looked at in both variants of iptables', async () => {
    const open = table({ hook: 'forward', policy: 'accept' });
    const { said } = await firewallWith(open, '-P FORWARD ACCEPT\n-N guard\n-A FORWARD -j guard\n-A guard -j REJECT\n');
    assert.deepEqual(said[0]![1], {
      rule: 'iptables-legacy, chain guard: drop',
      remedy: 'iptables-legacy -I guard -m mark --mark 0x53000000/0xff000000 -j ACCEPT',
    });
  });
});

describe('a firewall in front of HTTP routes', () => {
  it('is reported with the port that it closes, unless a rule opens that for some clients', async () => {
    const some = is(source, { prefix: { addr: '198.51.100.0', len: 24 } });
    const port80 = is({ payload: { protocol: 'tcp', field: 'dport' } }, 80);
    const listing = table(
      { hook: 'input', policy: 'drop' },
      [some, port80, { accept: null }],
      [some, { accept: null }],
    );
    let remedies: string[] = [];
    await firewallWith(listing, undefined, {
      clusterPorts: () => ({ address: '192.0.2.1', peers: [], ports: [] }),
      http: { ports: () => [80, 443], onClosed: (ports) => (remedies = ports.map(({ remedy }) => remedy)) },
    });
    assert.deepEqual(remedies, ['nft insert rule inet filter guard tcp dport 443 accept']);
  });
});
