// What happens to the networks of a cluster, by chance, on a kernel in a namespace of its own: test/integration/kernel-changes.full.test.ts runs it there.

import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import { tryRun } from '../../../src/lab/run.js';
import { systemClock } from '../../../src/model/async/clock.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../src/model/random.js';
import type { Network, NetworkEndpoint, NetworkPeer, NetworkService, Route } from '../../../src/model/types.js';
import { DirectRouting } from '../../../src/network/ingress/direct-routing/direct-routing.js';
import { bridgeName, bridgeNames } from '../../../src/network/kernel/identifiers.js';
import { KernelNetworks } from '../../../src/network/kernel/kernel-networks.js';
import type { NetworkTopology } from '../../../src/network/routes/network-table.js';
import { systemTools } from '../../../src/network/tools/kernel-tools.js';
import { MortalTools } from '../mortal-tools.js';
import { firstSeed, scaled } from '../seeds.js';

const changes = scaled(150);
const seed = firstSeed;

const random = seededRandom(seed);
const log = createLogger({ silent: true });
const own = 'node1';
const [oneSubnet, otherSubnet] = ['100.96.0.0/14', '246.196.0.0/14'];
/** The phases of a move to another tunnel subnet, and back. */
const tunnelPhases = [
  [oneSubnet],
  [oneSubnet, otherSubnet],
  [otherSubnet, oneSubnet],
  [otherSubnet],
  [otherSubnet, oneSubnet],
  [oneSubnet, otherSubnet],
];
const isLikely = () => random.below(3) > 0;
const someOf = <T>(all: readonly T[]): T | undefined => all[random.below(Math.max(1, all.length))];

/** What is not ours, as any machine may have it, with names and numbers beside our own. */
const foreign = `
echo 1 >/proc/sys/net/ipv6/conf/default/addr_gen_mode # no addresses that come about by themselves
ip link set lo up
ip link add eth0 type veth peer name wire && ip link set wire up && ip addr add 192.168.9.1/24 dev eth0 && ip link set eth0 up
ip link add shlother type bridge && ip addr add 172.17.0.1/16 dev shlother && ip link set shlother up
ip link add flannel.1 type vxlan id 1 dstport 8472 local 192.168.9.1 && ip link set flannel.1 up
ip route add 10.201.0.0/16 via 192.168.9.77 proto 84
ip route add default via 192.168.9.78 table 5300
ip rule add pref 5297 fwmark 0x7 lookup 5300
ip rule add pref 5302 from 10.201.0.0/16 lookup 5300
for filter in iptables ip6tables; do $filter -N DOCKER-USER && $filter -A DOCKER-USER -i flannel.1 -j DROP && $filter -A DOCKER-USER -j RETURN; done
nft add table ip shoalish '{ chain in { type filter hook input priority 0; tcp dport 23 drop; }; }'
nft add table inet firewall '{ set known { type ipv4_addr; elements = { 192.0.2.1 }; }; }'`;
const look = `
ip -o link; ip -o addr; ip route show table all; ip -6 route show table all; ip rule; ip -6 rule; ip neigh show nud permanent
iptables -S; ip6tables -S; nft -s list ruleset; ip xfrm policy`;

const shell = async (script: string) => {
  const { code, stdout, stderr } = await tryRun('sh', ['-c', script]);
  return { code, text: stdout + stderr };
};
const must = async (script: string) => {
  const { code, text } = await shell(`set -e\n${script}`);
  assert.equal(code, 0, text);
  return text;
};

/** A daemon's part of it, which may be killed at any command. */
class Agent {
  readonly tools = new MortalTools(systemTools, random);
  readonly kernel: KernelNetworks;

  constructor() {
    const isAnswered = () => (this.tools.isDead ? new Promise<never>(() => {}) : Promise.resolve(isLikely()));
    this.kernel = new KernelNetworks({
      nodeID: own,
      tools: this.tools,
      ingress: { publishAddress: '', closesKeepAlive: true },
      directRouting: new DirectRouting({ probePath: isAnswered, clock: systemClock, random, log }),
      clock: systemClock,
      log,
    });
  }
}

/** What the managers say, and which bridges the engine has. Nothing is changed in place: what is another object is new. */
class State {
  private readonly peers = new Map<string, NetworkPeer>();
  private readonly networks = new Map<string, Network>();
  private readonly services = new Map<string, NetworkService>();
  private readonly published = new Map<string, Route>();
  private readonly bridges = new Set<string>();
  /** How often. */
  bridgesChanged = 0;
  private count = 0;
  private phase = 0;

  constructor() {
    this.addPeer(1);
  }

  get items(): NetworkTopology {
    const TunnelSubnets = tunnelPhases[this.phase % tunnelPhases.length]!;
    const peers = new Map([...this.peers].map(([id, peer]) => [id, { ...peer, TunnelSubnets }]));
    return { peers, networks: new Map(this.networks), services: new Map(this.services) };
  }

  get routes(): Route[] {
    return [...this.published.values()];
  }

  /** One change, by chance. */
  async change(): Promise<void> {
    const kinds = [
      () => this.addPeer(2 + random.below(5)),
      () => this.peers.delete(`node${2 + random.below(5)}`),
      () => this.addNetwork(1 + random.below(5)),
      () => this.removeNetwork(1 + random.below(5)),
      () => this.addBridges(),
      () => this.removeBridges(),
      () => this.publish(8000 + random.below(6)),
      () => this.published.delete(`tcp/${8000 + random.below(6)}`),
      () => this.phase++,
    ];
    // Mostly tasks come and go.
    if (isLikely()) this.changeService();
    else await someOf(kinds)!();
  }

  private addPeer(number: number): void {
    // Some are on this node's link, some have another address than before.
    const Address = isLikely() ? `192.168.9.${number}` : `198.51.100.${number + random.below(2) * 10}`;
    const peer = {
      ID: `node${number}`,
      Number: number,
      DataPathPort: 4789,
      EncryptionEpoch: 0,
      OtherAddresses: [],
      TunnelSubnets: ['100.96.0.0/14'],
    };
    this.peers.set(peer.ID, { ...peer, Address: number === 1 ? '192.168.9.1' : Address });
  }

  private addNetwork(number: number): void {
    const ID = `net${number}`;
    if (this.networks.has(ID)) return;
    const isDual = number % 2 === 0;
    const segments = number === 4 ? [0, 1] : [0];
    const Configs = segments.flatMap((at) => [
      { Subnet: `10.${at}.${number}.0/24`, Gateway: `10.${at}.${number}.1` },
      ...(isDual ? [{ Subnet: `fd0${at}:0:0:${number}::/64`, Gateway: `fd0${at}:0:0:${number}::1` }] : []),
    ]);
    const Spec = { Name: ID, IPv6Enabled: isDual, Internal: number === 3 };
    this.networks.set(ID, complete('Network', { ID, Number: number, Spec, IPAMOptions: { Configs } }));
  }

  private async removeNetwork(number: number): Promise<void> {
    const network = this.networks.get(`net${number}`);
    if (network === undefined) return;
    for (const [id, { NetworkID }] of this.services) if (NetworkID === network.ID) this.services.delete(id);
    await this.removeBridges(network);
    this.networks.delete(network.ID);
  }

  /** The engine's, with a container each. */
  private async addBridges(network = someOf([...this.networks.values()])): Promise<void> {
    for (const [at, bridge] of (network === undefined ? [] : bridgeNames(network)).entries()) {
      if (this.bridges.has(bridge)) continue;
      this.bridges.add(bridge);
      this.bridgesChanged += 1;
      const { Number: number } = network!;
      const addresses = [`10.${at}.${number}.1/24`, ...(number % 2 === 0 ? [`fd0${at}:0:0:${number}::1/64`] : [])];
      await must(`ip link add ${bridge} type bridge && ip link set ${bridge} up
        ${addresses.map((address) => `ip addr add ${address} dev ${bridge} nodad`).join('\n')}
        ip link add c${bridge} type veth peer name e${bridge} && ip link set c${bridge} master ${bridge} up`);
    }
  }

  async removeBridges(network = someOf([...this.networks.values()])): Promise<void> {
    for (const bridge of network === undefined ? [] : bridgeNames(network)) {
      if (!this.bridges.delete(bridge)) continue;
      this.bridgesChanged += 1;
      await must(`ip link del c${bridge}; ip link del ${bridge}`);
    }
  }

  async removeAll(): Promise<void> {
    for (const network of this.networks.values()) await this.removeBridges(network);
  }

  private changeService(): void {
    const network = someOf([...this.networks.values()]);
    if (network === undefined) return;
    const place = random.below(4);
    const ID = `${network.ID}/s${place}`;
    const before = this.services.get(ID);
    if (before !== undefined && random.below(8) === 0) {
      this.services.delete(ID);
      return;
    }
    const [number, isDual] = [network.Number, network.Number % 2 === 0];
    const Endpoints = (before?.Endpoints ?? []).filter(() => random.below(4) > 0);
    for (let more = random.below(3); more > 0; more--) Endpoints.push(this.task(number, place, isDual));
    const unique = new Map(Endpoints.map((one) => [one.Address, one]));
    this.services.set(ID, {
      ID,
      NetworkID: network.ID,
      ServiceID: `s${place}`,
      ServiceName: `s${place}`,
      VirtualIP: place === 0 ? '' : `10.0.${number}.${250 - place}`,
      VirtualIP6: place === 0 || !isDual ? '' : `fd00:0:0:${number}::ff${place}`,
      Sticky: place === 1,
      KeepsHttpUntouched: place === 2,
      Endpoints: [...unique.values()],
    });
  }

  /** Each service has a range of addresses; one may be of another task on another node a moment later. */
  private task(number: number, place: number, isDual: boolean): NetworkEndpoint {
    const [host, segment] = [2 + place * 20 + random.below(12), number === 4 ? random.below(2) : 0];
    this.count += 1;
    return {
      TaskID: `t${this.count}`,
      NodeID: `node${1 + random.below(6)}`,
      Address: `10.${segment}.${number}.${host}`,
      Address6: isDual ? `fd0${segment}:0:0:${number}::${host}` : '',
      Serving: isLikely(),
      Hostname: '',
      Aliases: [],
      Nameservers: [],
      Name: '',
      ContainerID: `c${random.below(9)}`, // on several networks, some of them
    };
  }

  private publish(PublishedPort: number): void {
    const Endpoints = Array.from({ length: random.below(5) }, () => {
      const [node, Port] = [1 + random.below(6), 32_768 + random.below(1000)];
      const ContainerAddress = isLikely() ? `172.17.0.${2 + random.below(200)}` : '';
      return {
        TaskID: `p${Port}`,
        NodeID: `node${node}`,
        Host: `192.168.9.${node}`,
        Port,
        ContainerAddress,
        LocalOnly: false,
      };
    });
    const [ID, UsesSourceNat, Sticky] = [`tcp/${PublishedPort}`, !isLikely(), !isLikely()];
    const service = {
      ServiceID: ID,
      ServiceName: ID,
      Protocol: 'tcp',
      TargetPort: 80,
      KeepsHttpUntouched: false,
      HostIPs: [],
      TakesBusyPort: false,
    };
    this.published.set(ID, { ID, ...service, PublishedPort, Endpoints, UsesSourceNat, Sticky });
  }
}

/** What others do to a machine's networking. */
const sabotage = [
  'nft delete table ip shoal',
  'nft flush table ip shoal',
  'nft flush map ip shoal virtual',
  'nft insert rule ip shoal forward drop',
  'nft delete table ip6 shoal',
  'ip link del shv0',
  'ip link set shv0 down',
  'ip addr flush dev shv0',
  'ip route flush dev shv0',
  'ip neigh flush dev shv0 nud permanent',
  'ip -6 neigh flush proxy',
  'ip route flush table all proto 83',
  'while ip rule del pref 5300; do :; done',
  'while ip rule del pref 5299; do :; done',
  'iptables -D DOCKER-USER -m mark --mark 0x53000000/0xff000000 -j ACCEPT',
  `ip link set ${bridgeName(1)} type bridge nf_call_iptables 0`,
];

describe('a kernel that carries the networks of a cluster', function () {
  this.timeout(120_000 + changes * 1_000);

  it('is what the state says after hundreds of changes, whoever dies or interferes meanwhile, and as it was before in the end', async () => {
    await must(foreign);
    const before = await must(look);
    const state = new State();
    let agent = new Agent();
    const done: string[] = [];
    let made = 0;
    const history = () => `seed ${seed}, ${made} changes, the last of: ${done.slice(-5).join('; ')}`;
    /** Whatever the state is by now; by a successor if the agent dies of it. */
    const tell = async (hasToLook: boolean) => {
      for (let isNew = hasToLook; ; isNew = true) {
        const { kernel, tools } = agent;
        const told = Promise.all([kernel.apply(state.items), kernel.publish(state.routes)]);
        await Promise.race([isNew ? told.then(() => kernel.refresh()) : told, tools.death]);
        if (!tools.isDead) return;
        done.push('killed');
        agent = new Agent();
      }
    };
    const step = async () => {
      const bridges = state.bridgesChanged;
      for (let some = 1 + random.below(16); some > 0; some--, made++) await state.change();
      const chance = random.below(16);
      if (chance < 2) agent.tools.dieAfter(random.below(12));
      if (chance === 2) {
        done.push('stopped');
        await agent.kernel.close();
        agent = new Agent();
      }
      if (chance >= 13) {
        done.push(someOf(sabotage)!);
        await shell(done.at(-1)!);
      }
      // What others have done is seen by a look, which the agent takes by itself every few seconds.
      await tell(chance >= 13 || bridges !== state.bridgesChanged);
      agent.tools.dieAfter(Number.POSITIVE_INFINITY);
      // The next synchronisation would repair a failure, but the node rejects tasks until then.
      assert.equal(agent.kernel.error, '', history());
    };
    while (made < changes) {
      for (let steps = 1 + random.below(8); steps > 0; steps--) await step();
      assert.deepEqual(await agent.kernel.verify(), [], history());
    }
    await agent.kernel.close();
    await state.removeAll();
    assert.equal(await must(look), before);
  });
});
