import assert from 'node:assert/strict';
import winston from 'winston';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { NetworkService, Task } from '../../../../src/model/types.js';
import { KernelNetworks } from '../../../../src/network/kernel/kernel-networks.js';
import type { NetworkTopology } from '../../../../src/network/routes/network-table.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';
import { parseEngineInfo } from '../../../../src/worker/engine/docker-responses.js';
import { bridgeConfigs } from '../../../../src/worker/networks/bridge-config.js';
import { HostNetwork } from '../../../../src/worker/networks/host-network.js';
import { networkLabel, segmentLabel } from '../../../../src/worker/networks/network-labels.js';
import { NodeNetworks } from '../../../../src/worker/networks/node-networks.js';
import { cleanUpEngine } from '../../../../src/worker/node-cleanup.js';
import { logLines } from '../../../helpers/log-lines.js';
import { ManualClock, settled } from '../../../helpers/manual-clock.js';
import { SilentMachine } from '../../../helpers/silent-machine.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';

const network = complete('Network', {
  ID: 'blue-id',
  Number: 7,
  Spec: { Name: 'blue', Labels: { zone: 'a' } },
  IPAMOptions: { Configs: [{ Subnet: '127.9.0.0/24', Gateway: '127.9.0.1' }] },
});
const service = (...nodes: string[]): NetworkService => ({
  ID: 'blue-id/web',
  NetworkID: 'blue-id',
  ServiceID: 'web',
  ServiceName: 'web',
  VirtualIP: '127.9.0.254',
  VirtualIP6: '',
  Sticky: false,
  KeepsHttpUntouched: false,
  Endpoints: nodes.map((NodeID, at) => ({
    TaskID: `t${at}`,
    NodeID,
    Address: `127.9.0.${at + 2}`,
    Address6: '',
    Serving: true,
    Hostname: '',
    Aliases: [],
    Nameservers: [],
    Name: `web.${at}`,
    ContainerID: '',
  })),
});
const items = (...services: NetworkService[]): NetworkTopology => ({
  peers: new Map(
    ['me', 'other'].map((ID, at) => [
      ID,
      {
        ID,
        Number: at + 1,
        Address: `192.168.0.${at + 1}`,
        DataPathPort: 4789,
        EncryptionEpoch: 0,
        OtherAddresses: [],
        TunnelSubnets: ['100.96.0.0/14'],
      },
    ]),
  ),
  networks: new Map([[network.ID, network]]),
  services: new Map(services.map((one) => [one.ID, one])),
});
const task: Task = complete('Task', {
  ID: 't0',
  NodeID: 'me',
  NetworksAttachments: [{ Network: { ID: 'blue-id' }, Addresses: ['127.9.0.2/24'] }],
});

const log = winston.createLogger({ silent: true });

describe('overlay networks on a node', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let machine: SilentMachine;
  let networks: NodeNetworks;
  const start = (tools: KernelTools | undefined, hostNetwork?: HostNetwork) =>
    new NodeNetworks({
      nodeID: 'me',
      engine,
      hostNetwork,
      kernel: tools && new KernelNetworks({ nodeID: 'me', tools, ingress: undefined, clock, log }),
      clock,
      random: seededRandom(1),
      log,
    });
  beforeEach(() => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock);
    machine = new SilentMachine(engine);
    networks = start(machine);
  });
  afterEach(() => networks.close());

  it('get one bridge each with their first task, created once for all tasks that wait for it', async () => {
    await networks.apply(items(service('me', 'other')));
    assert.equal(engine.bridges.size, 0);
    const places = await Promise.all([networks.attach(task), networks.attach(task)]);
    const [bridge, ...others] = [...engine.bridges.values()];
    assert.deepEqual([others, engine.counts.get('createNetwork')], [[], 1]);
    assert.deepEqual(places[0], [
      { network: bridge!.id, name: 'blue', address: '127.9.0.2', address6: '', gateway: '127.9.0.1' },
    ]);
    assert.deepEqual(bridge!.config, {
      Name: 'blue',
      Driver: 'bridge',
      CheckDuplicate: true,
      EnableIPv6: false,
      IPAM: { Driver: 'default', Config: [{ Subnet: '127.9.0.0/24', Gateway: '127.9.0.1', IPRange: '127.9.0.1/32' }] },
      Options: {
        'com.docker.network.bridge.name': 'shl7',
        'com.docker.network.bridge.enable_ip_masquerade': 'false',
        'com.docker.network.driver.mtu': '1350',
        'com.docker.network.bridge.gateway_mode_ipv4': 'nat-unprotected',
      },
      Labels: { zone: 'a', [networkLabel]: 'blue-id', [segmentLabel]: '0' },
    });
    assert.match(machine.table, /"shl7" \. 127\.9\.0\.254 : goto vip_7_web/);
    assert.ok(machine.asked.some((line) => line.includes('route replace 127.9.0.3/32 via 100.96.0.2 dev shv0 onlink')));
  });

  it('use the bridge options with which this version of the engine accepts traffic from other nodes', async () => {
    // Versions as in GET /info. 27 rejects the option; 28 and later drop traffic routed to containers without it.
    const engines = [
      [{ ServerVersion: '20.10.24+dfsg1', SecurityOptions: ['name=seccomp,profile=default'] }, undefined],
      [{ ServerVersion: '27.5.1', CDISpecDirs: [] }, undefined],
      [{ ServerVersion: '28.0.0', FirewallBackend: { Driver: 'iptables' } }, 'nat-unprotected'],
      [{ ServerVersion: '28.5.2+dfsg', FirewallBackend: { Driver: 'iptables+firewalld' } }, 'nat-unprotected'],
      [
        { ServerVersion: '29.0.1', FirewallBackend: { Driver: 'nftables', Info: [['ReloadedAt', '']] } },
        'nat-unprotected',
      ],
    ] as const;
    for (const [answer, mode] of engines) {
      engine = new SimulatedEngine(clock);
      engine.info = async () => parseEngineInfo(answer);
      const others = start(new SilentMachine(engine));
      await others.apply(items(service('me')));
      await others.attach(task);
      const [{ config } = assert.fail()] = [...engine.bridges.values()];
      assert.equal(config.Options['com.docker.network.bridge.gateway_mode_ipv4'], mode, answer.ServerVersion);
      assert.ok(!('Internal' in config), 'newer ones give no default gateway then, and no names from outside');
      await others.close();
    }
  });

  it('bind host-mode ports at the address in their options', () => {
    const option = 'com.docker.network.bridge.host_binding_ipv4';
    const bound = complete('Network', {
      ...network,
      Spec: { DriverConfiguration: { Options: { [option]: '127.0.0.1' } } },
    });
    assert.equal(bridgeConfigs(bound, '20.10', 1450)[0]?.Options[option], '127.0.0.1');
    assert.ok(!(option in bridgeConfigs(network, '20.10', 1450)[0]!.Options));
  });

  it('have a bridge per segment, and a task is on its own segment’s', async () => {
    const Configs = [...network.IPAMOptions!.Configs, { Subnet: '127.8.0.0/24', Gateway: '127.8.0.1' }];
    const wide = complete('Network', { ...network, IPAMOptions: { Configs } });
    const { peers, services } = items(service('me'));
    await networks.apply({ peers, services, networks: new Map([[wide.ID, wide]]) });
    const second = complete('Task', {
      ...task,
      NetworksAttachments: [{ Network: { ID: 'blue-id' }, Addresses: ['127.8.0.7/24'] }],
    });
    const [place] = await networks.attach(second);
    const bridges = [...engine.bridges.values()];
    assert.deepEqual(
      bridges.map(({ config }) => [config.Name, config.Options['com.docker.network.bridge.name']]),
      [
        ['blue', 'shl7'],
        ['blue.1', 'shl7_1'],
      ],
    );
    assert.deepEqual(place, {
      network: bridges[1]!.id,
      name: 'blue.1',
      address: '127.8.0.7',
      address6: '',
      gateway: '127.8.0.1',
    });
    await engine.removeNetwork(bridges[0]!.id); // by another process
    await networks.attach(second);
    assert.deepEqual([...engine.bridges.values()].map(({ config }) => config.Name).sort(), ['blue', 'blue.1']);
  });

  it('are identified by labels that users cannot set', async () => {
    const Labels = { [networkLabel]: 'another', [segmentLabel]: '1' };
    const labelled = complete('Network', { ...network, Spec: { ...network.Spec, Labels } });
    const { peers, services } = items(service('me'));
    await networks.apply({ peers, services, networks: new Map([[labelled.ID, labelled]]) });
    await networks.attach(task);
    await networks.attach(task);
    assert.equal(engine.bridges.size, 1);
  });

  it('with IPv6 are refused if the kernel has no IPv6', async () => {
    const Configs = [...network.IPAMOptions!.Configs, { Subnet: 'fd00::/64', Gateway: 'fd00::1' }];
    const Spec = { ...network.Spec!, IPv6Enabled: true };
    const dual = complete('Network', { ...network, Spec, IPAMOptions: { Configs } });
    const { peers, services } = items(service('me'));
    await networks.apply({ peers, services, networks: new Map([[dual.ID, dual]]) });
    const refused = { code: 'not-supported', message: 'network blue: the kernel of this node has no IPv6' };
    await assert.rejects(networks.attach(task), refused);
    machine.sysctl = () => '0';
    const [place] = await networks.attach(
      complete('Task', {
        ...task,
        NetworksAttachments: [{ Network: { ID: 'blue-id' }, Addresses: ['127.9.0.2/24', 'fd00::2/64'] }],
      }),
    );
    const [bridge] = [...engine.bridges.values()];
    assert.deepEqual(place, {
      network: bridge!.id,
      name: 'blue',
      address: '127.9.0.2',
      address6: 'fd00::2',
      gateway: '127.9.0.1',
    });
    assert.equal(bridge!.config.EnableIPv6, true);
    assert.deepEqual(bridge!.config.IPAM.Config[1], {
      Subnet: 'fd00::/64',
      Gateway: 'fd00::1',
      IPRange: 'fd00::1/128',
    });
  });

  it('get another name at the engine if the user has a network of the same name', async () => {
    const own = {
      Driver: 'bridge',
      CheckDuplicate: true,
      EnableIPv6: false,
      IPAM: { Config: [] },
      Options: {},
      Labels: {},
    } as const;
    await engine.createNetwork({ ...own, Name: 'blue', IPAM: { Config: [] } });
    await networks.apply(items(service('me')));
    await networks.attach(task);
    assert.deepEqual(
      [...engine.bridges.values()].map(({ name }) => name),
      ['blue', 'blue.blue-id'],
    );
  });

  it('are removed after their last task', async () => {
    await networks.apply(items(service('me')));
    await networks.attach(task);
    networks.releaseTask('another');
    await clock.advance(5000);
    await settled();
    assert.equal(engine.bridges.size, 1, 'a task is on it');
    await networks.apply(items(service('other')));
    networks.releaseTask(task.ID);
    for (let count = 0; count < 50 && engine.bridges.size > 0; count++) await clock.advance(1000);
    assert.equal(engine.bridges.size, 0);
  });

  it('that a previous agent left are removed', async () => {
    await networks.apply(items(service('me')));
    await networks.attach(task);
    await networks.close();
    networks = start(machine);
    await networks.apply(items());
    for (let count = 0; count < 50 && engine.bridges.size > 0; count++) await clock.advance(1000);
    assert.equal(engine.bridges.size, 0);
  });

  it('are kept for a task that the managers have not announced on them yet', async () => {
    await networks.apply(items(service('other')));
    await networks.attach(task);
    await networks.apply(items(service('other')));
    await clock.advance(5000);
    await settled();
    assert.equal(engine.bridges.size, 1);
  });

  it('are created again for a task that arrives during their removal', async () => {
    await networks.apply(items(service('other')));
    const [before] = await networks.attach(task);
    engine.latency_ms = (call) => (call === 'removeNetwork' ? 4000 : 0);
    networks.releaseTask(task.ID);
    for (let count = 0; count < 50 && !engine.counts.has('removeNetwork'); count++) await clock.advance(100);
    const attaching = networks.attach({ ...task, ID: 't1' });
    for (let count = 0; count < 10; count++) await clock.advance(1000);
    const [after] = await attaching;
    assert.notEqual(after!.network, before!.network);
    assert.deepEqual([...engine.bridges.keys()], [after!.network]);
  });

  it('are removed even if one of them cannot be, which is retried with increasing delays', async () => {
    const config = {
      Name: 'red',
      Driver: 'bridge',
      CheckDuplicate: true,
      EnableIPv6: false,
      IPAM: { Config: [] },
      Options: {},
    } as const;
    await engine.createNetwork({ ...config, IPAM: { Config: [] }, Labels: { [networkLabel]: 'red-id' } });
    const held = [...engine.bridges.keys()][0]!;
    const removeNetwork = engine.removeNetwork.bind(engine);
    let tries = 0;
    engine.removeNetwork = async (id) => {
      if (id !== held) return removeNetwork(id);
      tries += 1;
      throw new ShoalError('conflict', 'network red has active endpoints');
    };
    await networks.apply(items());
    await networks.apply(items(service('other')));
    await networks.attach(task);
    networks.releaseTask(task.ID);
    for (let count = 0; count < 300; count++) await clock.advance(1000);
    assert.deepEqual([...engine.bridges.keys()], [held]);
    assert.ok(tries >= 3 && tries <= 12, `${tries} tries in 300 s`);
  });

  it('wait for the containers of a deleted network with the same subnet, then replace it', async () => {
    const old = complete('Network', { ...network, ID: 'old-id', Spec: { Name: 'blue' } });
    const { peers } = items();
    await networks.apply({ peers, services: new Map(), networks: new Map([[old.ID, old]]) });
    await networks.attach(
      complete('Task', {
        ...task,
        ID: 'old',
        NetworksAttachments: [{ Network: { ID: 'old-id' }, Addresses: ['127.9.0.2/24'] }],
      }),
    );
    await networks.apply(items(service('me')));
    const removeNetwork = engine.removeNetwork.bind(engine);
    engine.removeNetwork = () => Promise.reject(new ShoalError('forbidden', 'network blue has active endpoints'));
    await assert.rejects(networks.attach(task), {
      code: 'unavailable',
      message: /^network blue: Pool overlaps.*deleted/,
    });
    engine.removeNetwork = removeNetwork;
    await networks.attach(task);
    assert.deepEqual(
      [...engine.bridges.values()].map(({ labels }) => labels[networkLabel]),
      ['blue-id'],
    );
  });

  it('are refused if they overlap addresses or routes of the host or contain another node, and log a warning if they do so later', async () => {
    const routes = ['127.0.0.0/8 dev lo scope host ', '10.0.0.0/8 via 192.168.0.9 dev tun0 '];
    const { log: hostLog, lines } = logLines();
    const hostNetwork = new HostNetwork({
      tools: { run: async (_command, _args, _input, keep) => routes.filter((line) => keep?.(line)).join('\n') },
      nameservers: async () => ['127.0.0.53', '172.31.0.2'],
      clock,
      log: hostLog,
    });
    assert.deepEqual((await hostNetwork.describe())?.Subnets, ['172.31.0.2/32']);
    const guarded = start(machine, hostNetwork);
    const on = async (Subnet: string) => {
      const IPAMOptions = { Configs: [{ Subnet, Gateway: Subnet.replace(/0\/\d+$/, '1') }] };
      const { peers, services } = items(service('me'));
      await guarded.apply({
        peers,
        services,
        networks: new Map([[network.ID, complete('Network', { ...network, IPAMOptions })]]),
      });
      const Addresses = [Subnet.replace(/0\/\d+$/, '2/24')];
      return guarded.attach(
        complete('Task', { ...task, NetworksAttachments: [{ Network: { ID: network.ID }, Addresses }] }),
      );
    };
    routes.push('172.30.1.0/24 dev eth1 proto kernel scope link src 172.30.1.5 ');
    await assert.rejects(on('172.30.0.0/16'), {
      code: 'not-supported',
      message: 'network blue: subnet 172.30.0.0/16 overlaps 172.30.1.0/24, which this host uses on eth1',
    });
    await assert.rejects(on('192.168.0.0/24'), {
      message: 'network blue: subnet 192.168.0.0/24 contains 192.168.0.2, the address of another node',
    });
    await assert.rejects(on('172.31.0.0/24'), /subnet 172.31.0.0\/24 contains 172.31.0.2, a DNS server of this host/);
    assert.equal(engine.bridges.size, 0);
    await on('10.0.1.0/24');
    assert.equal(engine.bridges.size, 1, 'a small part of what is routed as a whole');
    routes.push('10.0.1.0/24 dev wg0 scope link ', 'local 10.0.1.9 dev wg0 table local scope host ');
    for (let round = 0; round < 3; round++) await clock.advance(10_000);
    const reason = 'network blue: subnet 10.0.1.0/24 overlaps 10.0.1.0/24, which this host uses on wg0';
    assert.deepEqual(lines, [{ level: 'warn', message: 'a network overlaps subnets of this host', reason }]);
    hostNetwork.close();
    await guarded.close();
  });

  it('are restored when another process changes the rules', async () => {
    await networks.apply(items(service('me')));
    await networks.attach(task);
    machine.table = 'something else';
    for (let count = 0; count < 50 && machine.table === 'something else'; count++) await clock.advance(1000);
    assert.match(machine.table, /^table ip shoal\ndelete table ip shoal\ntable ip shoal \{/);
  });

  it('are updated in the kernel incrementally, without reading its whole state', async () => {
    const all = items(service('me', ...Array.from({ length: 200 }, () => 'other')));
    await networks.apply(all);
    await networks.attach(task);
    await networks.onContainerStarted();
    const web = all.services.get('blue-id/web')!;
    const told = async (Endpoints: NetworkService['Endpoints']) => {
      const before = machine.asked.length;
      await networks.apply({ ...all, services: new Map(all.services).set(web.ID, { ...web, Endpoints }) });
      return machine.asked.slice(before).map((line) => line.trim().split('\n'));
    };
    const moved = { ...web.Endpoints[7]!, NodeID: 'me' };
    assert.deepEqual(await told(web.Endpoints.with(7, moved)), [
      ['nft -f - add element ip shoal itself { 127.9.0.9 . 127.9.0.9 }'],
      ['ip -force -batch - route del 127.9.0.9/32 dev shv0'],
    ]);
    const [rules, ...rest] = await told(web.Endpoints.slice(0, -1));
    assert.equal(rules!.length, 3, 'one chain, and the element of before');
    assert.deepEqual(rest, [
      [
        'ip -force -batch - route del 127.9.0.202/32 dev shv0',
        'route replace 127.9.0.9/32 via 100.96.0.2 dev shv0 onlink',
      ],
    ]);
  });

  it('are compared with the kernel periodically, even while they keep changing', async () => {
    const all = items(service('me'));
    await networks.apply(all);
    await networks.attach(task);
    const web = all.services.get('blue-id/web')!;
    machine.table = 'something else';
    for (let count = 0; count < 20; count++) {
      await clock.advance(500);
      const Endpoints = [{ ...web.Endpoints[0]!, Hostname: `${count}` }];
      await networks.apply({ ...all, services: new Map([[web.ID, { ...web, Endpoints }]]) });
    }
    assert.match(machine.table, /^table ip shoal\ndelete table ip shoal\ntable ip shoal \{/);
  });

  it('get a new tunnel device if the kernel has lost it', async () => {
    const all = items(service('me'));
    await networks.apply(all);
    await networks.attach(task);
    machine.hasTunnel = false;
    const run = machine.run.bind(machine);
    machine.run = async (command, args, input = '') => {
      if (command === 'ip' && input.includes('route replace') && !machine.hasTunnel && !input.includes('link add'))
        throw new ShoalError('unavailable', 'Cannot find device "shv0"');
      return run(command, args, input);
    };
    await networks.apply({ ...all, services: new Map([['blue-id/web', service('me', 'other')]]) });
    assert.ok(machine.hasTunnel);
    assert.ok(machine.asked.some((line) => line.includes('127.9.0.3/32')));
    await networks.attach(task); // succeeds at once
  });

  it('are created again when an upgraded engine isolates them, and keep their running containers', async () => {
    const upgradeTo = (version: string) => {
      engine.version = version;
      networks.engineVersion = version;
    };
    upgradeTo('26.1.5');
    await networks.apply(items(service('me')));
    const [before] = await networks.attach(task);
    const id = await engine.create('web', {
      Image: 'web',
      Labels: {},
      HostConfig: { NetworkMode: before!.network },
      NetworkingConfig: { EndpointsConfig: { [before!.network]: { IPAMConfig: { IPv4Address: '127.9.0.2' } } } },
    });
    await engine.start(id);
    assert.equal(await networks.replaceIsolated(), false);
    upgradeTo('28.5.2');
    const changing: string[] = [];
    networks.whileChanging = async (container, work) => {
      changing.push(container);
      await work();
    };
    const [after] = await networks.attach(task);
    assert.notEqual(after!.network, before!.network);
    assert.deepEqual([...engine.bridges.keys()], [after!.network]);
    const [bridge] = engine.bridges.values();
    assert.equal(bridge!.options['com.docker.network.bridge.gateway_mode_ipv4'], 'nat-unprotected');
    const endpoints = (await engine.inspect(id))!.networks.map((one) => [one.id, one.address]);
    assert.deepEqual([endpoints, changing], [[[after!.network, '127.9.0.2']], [id]]);
    assert.equal(await networks.replaceIsolated(), false);
  });

  it('leave nothing in the kernel when the agent stops, and no bridge when the node leaves', async () => {
    await networks.apply(items(service('me')));
    await networks.attach(task);
    await networks.close();
    assert.deepEqual([machine.hasTunnel, machine.table], [false, '']);
    assert.ok(machine.asked.some((line) => line.startsWith('iptables-nft -w -D DOCKER-USER')));
    await cleanUpEngine(engine, 'me', winston.createLogger({ silent: true }));
    assert.equal(engine.bridges.size, 0);
  });

  it('are refused if the agent may not configure the kernel, and awaited until they are announced', async () => {
    await assert.rejects(networks.attach(task), { code: 'unavailable' });
    const powerless = start(undefined);
    await powerless.apply(items(service('me')));
    await assert.rejects(powerless.attach(task), { code: 'not-supported', message: /network blue: .*as root/ });
    await powerless.close();
  });
});
