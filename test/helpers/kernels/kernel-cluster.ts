import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import {
  detectEncryptionSupport,
  type KernelFeatures,
  selectKernelFeatures,
} from '../../../src/daemon/host/kernel-features.js';
import { messageOf } from '../../../src/model/errors.js';
import { NodeLimitations } from '../../../src/model/node/node-limitations.js';
import { systemRandom } from '../../../src/model/random.js';
import type { NetworkPeer, NetworkService, Route } from '../../../src/model/types.js';
import { Encryption } from '../../../src/network/encryption/encryption.js';
import { DirectRouting } from '../../../src/network/ingress/direct-routing/direct-routing.js';
import { probePort } from '../../../src/network/kernel/identifiers.js';
import { KernelNetworks } from '../../../src/network/kernel/kernel-networks.js';
import type { KernelTools } from '../../../src/network/tools/kernel-tools.js';
import { ManualClock } from '../manual-clock.js';
import { ChainCoverage } from './chain-coverage.js';
import type { Machine } from './machine.js';
import { createNetwork, nodeAddress } from './namespace-network.js';
import { networks, service, tunnelSubnet } from './topology.js';

const byID = <T extends { ID: string }>(items: readonly T[]) => new Map(items.map((item) => [item.ID, item]));
const networksByID = byID(networks);
const epoch = 1;
export const proxyUser = 65_534;

/** The kernel's part of three nodes, configured by the daemon's own code. The third balances in user space. */
export class KernelCluster {
  readonly coverage: ChainCoverage;
  readonly nodes: KernelNetworks[] = [];
  /** Nothing happens by time: tests set it, and call the nodes. */
  now_ms = 0;
  readonly #clock = { now: () => this.now_ms, monotonic: () => this.now_ms, after: () => () => {} };
  readonly limitations = new NodeLimitations(this.#clock);
  /** Direct routing begins when this advances. */
  readonly probeClock = new ManualClock();
  features!: KernelFeatures;
  hasIPsec = false;
  #peers = new Map<string, NetworkPeer>();

  constructor(readonly machine: Machine) {
    this.coverage = new ChainCoverage(machine);
  }

  async start(): Promise<void> {
    await createNetwork(this.machine);
    const runtime = {
      clock: this.#clock,
      random: systemRandom,
      log: createLogger({ silent: true }),
      limitations: this.limitations,
    };
    this.features = await selectKernelFeatures(
      { dataPlane: 'kernel', publishAddress: '' },
      this.toolsOf('node1'),
      runtime,
    );
    this.hasIPsec = 'epoch' in (await detectEncryptionSupport(this.toolsOf('node1'), runtime));
    for (const number of [1, 2, 3]) {
      const nodeID = `node${number}`;
      const options = {
        ...runtime,
        nodeID,
        tools: this.toolsOf(nodeID),
        httpProxy: { userID: proxyUser, address: nodeAddress(number) },
        sendDatagram: (datagram: Buffer, address: string, port: number) =>
          this.machine.call<void>(nodeID, 'send_to', datagram.toString('hex'), address, port).catch(() => {}),
        requestCounting: this.features.requestCounting,
      };
      const probePath = async (from: string, to: string) =>
        (await this.machine.call(nodeID, 'connect', 'tcp', to, probePort, from, 0).catch(messageOf)) === 'ECONNREFUSED';
      const node = new KernelNetworks(
        number === 3
          ? { ...options, ingress: undefined, taskPorts: { localAddress: nodeAddress(number) } }
          : {
              ...options,
              ingress: this.features.kernelPlane,
              encryption: this.hasIPsec ? new Encryption({ ...options, epoch }) : undefined,
              directRouting: new DirectRouting({ ...runtime, clock: this.probeClock, probePath }),
            },
      );
      await node.setKeys(
        [1, 2].map((Generation) => ({ Generation, Key: Buffer.alloc(32, Generation), CreatedAt: '' })),
      );
      await this.coverage.trace(nodeID);
      this.nodes.push(node);
    }
    await this.setPeers();
  }

  toolsOf(node: string): KernelTools {
    const sysctls = new Map([
      ['net/ipv6/conf/all/forwarding', '0'],
      ['net/ipv6/conf/all/disable_ipv6', '0'],
    ]);
    return {
      run: async (command, args, input = '', keep) => {
        const output = await this.machine.call<string>(node, 'run', [command, ...args], input);
        if (command === 'nft' && args[0] === '-f') this.coverage.record(input);
        return keep === undefined
          ? output
          : output
              .split('\n')
              .filter((line) => line !== '' && keep(line))
              .join('\n');
      },
      setSysctl: async (path, value) => {
        if (sysctls.get(path) !== value) await this.machine.call(node, 'sysctl', path, value);
        sysctls.set(path, value);
      },
      sysctl: (path) => sysctls.get(path),
      hasDevice: () => true,
      legacyTables: () => [],
    };
  }

  async setPeers(fields: Partial<NetworkPeer> = {}): Promise<void> {
    const keys = await Promise.all(this.nodes.map(({ wireGuard }) => wireGuard.describe()));
    this.#peers = byID(
      [1, 2, 3].map((number) => ({
        ID: `node${number}`,
        Number: number,
        Address: nodeAddress(number),
        DataPathPort: 4789,
        EncryptionEpoch: this.hasIPsec && number < 3 ? epoch : 0,
        OtherAddresses: [],
        TunnelSubnets: [tunnelSubnet],
        ProxySubnet: '10.253.83.0/24',
        WireGuardKey: keys[number - 1]!.PublicKey,
        ...fields,
      })),
    );
    return this.setService();
  }

  topologyWith(app: NetworkService) {
    return { peers: this.#peers, networks: networksByID, services: byID([app, service('vault')]) };
  }

  setService(app = service('app')): Promise<void> {
    return this.onAll((node) => node.apply(this.topologyWith(app)));
  }

  /** Node 1 publishes them; the others only serve them. */
  publish(...routes: Route[]): Promise<void> {
    return this.onAll((node) => (node === this.nodes[0] ? node.publish(routes) : node.publish([], routes)));
  }

  /** Ends startup grace and draining. */
  passTime(): Promise<void> {
    this.now_ms += 61_000;
    return this.onAll((node) => node.divertQueries([]));
  }

  async onAll(change: (node: KernelNetworks) => Promise<void>): Promise<void> {
    for (const node of this.nodes) {
      await change(node);
      assert.equal(node.error, '');
    }
  }

  /** Opens a TCP connection, and holds both of its ends. `request` and `respond` resolve with what arrives. */
  async connect(from: string, host: string, port: number, user = 0) {
    const { machine } = this;
    // A held client waits through several steps of its test, and its kernel retries at doubling intervals.
    const timeout_s = 70;
    const client = await machine.call(from, 'connect', 'tcp', host, port, '', timeout_s, user);
    const { server, task, source } = await machine.call<{ server: number; task: string; source: string }>('', 'accept');
    return {
      task,
      source,
      request: (text: string) => machine.call<string>('', 'transfer', client, server, text),
      respond: (text: string) => machine.call<string>('', 'transfer', server, client, text),
      closeClientSide: () => machine.call('', 'shutdown', client),
      closeServerSide: () => machine.call('', 'shutdown', server),
    };
  }

  /** Sends data there and back. Resolves with `<task> from <the source that it saw>`. */
  async reach(from: string, host: string, port: number, protocol = 'tcp'): Promise<string> {
    const { machine } = this;
    if (protocol === 'tcp') {
      const { task, source, request, respond } = await this.connect(from, host, port);
      const text = 'more than one packet '.repeat(80);
      assert.deepEqual([await request(text), await respond(text)], [text, text]);
      return `${task} from ${source}`;
    }
    const client = await machine.call(from, 'connect', protocol, host, port, '', 0);
    if (protocol === 'udp without checksum') await machine.call('', 'omit_checksums', client);
    await machine.call('', 'send', client, 'ping');
    const { task, source } = await machine.call<{ task: string; source: string }>('', 'accept');
    assert.equal(await machine.call('', 'receive', client, 4), 'ping');
    return `${task} from ${source}`;
  }

  assertDropped(from: string, host: string, port: number): Promise<void> {
    return assert.rejects(this.machine.call(from, 'connect', 'tcp', host, port, '', 0.9), /timed out/);
  }

  assertRefused(from: string, host: string, port: number): Promise<void> {
    return assert.rejects(this.connect(from, host, port), /ECONNREFUSED/);
  }
}
