import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import { sendsEncrypted } from '../../model/network/node-encryption.js';
import type { NetworkPeer, NodeWireGuard } from '../../model/types.js';
import { tableName, tunnelMAC, wireGuardAddress, wireGuardDevice } from '../kernel/identifiers.js';
import type { ObservedState } from '../kernel/observed-state.js';
import { runBatch } from '../overlay/apply-tunnel.js';
import type { DesiredTunnel } from '../overlay/desired-tunnels.js';
import { wireGuardMTU } from '../overlay/mtu.js';
import { vxlanDatagram } from '../overlay/vxlan-datagram.js';
import { type NetworkTopology, otherPeers } from '../routes/network-table.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { diffConfig, generateKeys, parseConfig, type WireGuardKeys } from './config.js';
import { createInterface } from './interface.js';
import { probeVNI, sendDatagram } from './probes.js';
import { probedSet } from './rules.js';

export interface WireGuardOptions {
  nodeID: string;
  tools: KernelTools;
  log: Logger;
  /** For a node in another network namespace than this process. */
  sendDatagram?: typeof sendDatagram;
}

interface WireGuardInputs {
  topology: NetworkTopology;
  observed: Pick<ObservedState, 'wireGuard'>;
  tunnel: DesiredTunnel;
}

/**
 * The WireGuard interface below this node's tunnel (docs/decisions/0103-node-encryption.md). Its private key is never stored: a daemon adopts that
 * of the interface, or generates one. A failure here cuts the node off from its peers, but does not stop its own tasks.
 */
export class WireGuard {
  readonly #options: WireGuardOptions;
  #keys: Promise<WireGuardKeys> | undefined;
  #exists = false;
  #outcome = { Problem: '', HeardFrom: [] as number[] };
  #report: Omit<NodeWireGuard, 'PublicKey'> = { Phase: '', ...this.#outcome };
  /** Called when `describe` has another result. */
  onChange = () => {};

  constructor(options: WireGuardOptions) {
    this.#options = options;
  }

  async describe(): Promise<NodeWireGuard> {
    return { PublicKey: (await this.#ownKeys()).publicKey, ...this.#report };
  }

  /** Whether probes or a failed step are to be repeated. */
  get isPending(): boolean {
    return this.#report.Phase === 'checking' || this.#report.Problem !== '';
  }

  /** Creates, updates or removes the interface. Never rejects. */
  async apply(inputs: WireGuardInputs): Promise<void> {
    const self = inputs.topology.peers.get(this.#options.nodeID);
    this.#exists = inputs.observed.wireGuard !== undefined;
    try {
      if (self?.NodeEncryption) this.#outcome = { Problem: '', HeardFrom: await this.#configure(self, inputs) };
      else await this.remove(inputs.observed);
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#outcome.Problem) this.#options.log.warn('WireGuard could not be configured', { reason });
      this.#outcome = { Problem: reason, HeardFrom: [] };
    }
  }

  /** Call once the rules and the tunnel match this topology too. */
  reportApplied({ peers }: NetworkTopology): void {
    const Phase = peers.get(this.#options.nodeID)?.NodeEncryption ?? '';
    const report = { Phase, ...this.#outcome } as const;
    if (isDeepStrictEqual(report, this.#report)) return;
    this.#report = report;
    this.onChange();
  }

  /** The tunnel as it is to be in this phase. Its entries name the interface, so no lost rule or route can make it send in clear text. */
  carry({ tunnel: desired, topology }: Omit<WireGuardInputs, 'observed'>): DesiredTunnel {
    const self = topology.peers.get(this.#options.nodeID);
    if (!sendsEncrypted(self) || desired.tunnel === undefined) return desired;
    const byMAC = new Map([...topology.peers.values()].map((peer) => [tunnelMAC(peer.Number), peer]));
    const underlayOf = (mac: string) =>
      this.#exists ? `${wireGuardAddress(byMAC.get(mac)!)} via ${wireGuardDevice}` : '';
    return {
      ...desired,
      tunnel: { ...desired.tunnel, local: wireGuardAddress(self!) },
      peers: desired.peers.map((peer) => ({ ...peer, underlay: underlayOf(peer.mac) })),
    };
  }

  /** The differences from the desired state, a line each. Throws what the tools throw. */
  async differences(inputs: WireGuardInputs): Promise<string[]> {
    const { topology, observed } = inputs;
    const self = topology.peers.get(this.#options.nodeID);
    if (!self?.NodeEncryption) return observed.wireGuard ? [`unexpected interface ${wireGuardDevice}`] : [];
    if (!observed.wireGuard) return [`interface ${wireGuardDevice} is missing`];
    const { added, removedKeys } = await this.#changes(self, topology);
    return [
      ...interfaceCommands(self, inputs).map((line) => `not applied: ip ${line}`),
      ...added.map(({ Address }) => `not applied: WireGuard peer ${Address}`),
      ...removedKeys.map((key) => `unexpected WireGuard peer ${key}`),
    ];
  }

  /** Throws what the tools throw. */
  async remove({ wireGuard }: WireGuardInputs['observed']): Promise<void> {
    if (wireGuard) await this.#options.tools.run('ip', ['link', 'del', wireGuardDevice]);
    this.#exists = false;
    this.#outcome = { Problem: '', HeardFrom: [] };
  }

  /** Resolves with `HeardFrom`. */
  async #configure(self: NetworkPeer, inputs: WireGuardInputs): Promise<number[]> {
    const { tools, sendDatagram: send = sendDatagram } = this.#options;
    if (!this.#exists) await createInterface(wireGuardDevice, tools);
    this.#exists = true;
    await runBatch('ip', interfaceCommands(self, inputs), tools);
    const { sections, added, removedKeys } = await this.#changes(self, inputs.topology);
    if (removedKeys.length > 0)
      await tools.run('wg', ['set', wireGuardDevice, ...removedKeys.flatMap((key) => ['peer', key, 'remove'])]);
    if (sections.length > 0) await tools.run('wg', ['addconf', wireGuardDevice, '/dev/stdin'], sections.join(''));

    // A new peer may have begun a handshake before it was known here, and would repeat that only after five seconds.
    const probed = sendsEncrypted(self) ? added : otherPeers(inputs.topology, self.ID);
    const probe = vxlanDatagram(probeVNI, mtuFor(inputs));
    for (const peer of probed) await send(probe, wireGuardAddress(peer), self.DataPathPort);
    if (sendsEncrypted(self)) return [];
    const heard = new Set((await tools.run('nft', ['list', 'set', 'ip', tableName, probedSet])).split(/[\s,]+/));
    return probed.filter(({ Address }) => heard.has(Address)).map((peer) => peer.Number);
  }

  async #changes(self: NetworkPeer, topology: NetworkTopology) {
    return diffConfig(await this.#ownKeys(), self, otherPeers(topology, self.ID), await this.#readConfig());
  }

  async #readConfig() {
    return parseConfig(await this.#options.tools.run('wg', ['show', wireGuardDevice, 'dump']));
  }

  #ownKeys(): Promise<WireGuardKeys> {
    this.#keys ??= this.#options.tools.hasDevice(wireGuardDevice)
      ? this.#readConfig().then((found) => (found.privateKey === '' ? generateKeys() : found), generateKeys)
      : Promise.resolve(generateKeys());
    return this.#keys;
  }
}

const mtuFor = ({ tunnel }: WireGuardInputs) => wireGuardMTU(tunnel.tunnel!.mtu);

function interfaceCommands(self: NetworkPeer, inputs: WireGuardInputs): string[] {
  const { mtu, isUp, addresses = [] } = inputs.observed.wireGuard ?? {};
  const address = `${wireGuardAddress(self)}/16`;
  return [
    ...addresses.filter((other) => other !== address).map((other) => `addr del ${other} dev ${wireGuardDevice}`),
    ...(addresses.includes(address) ? [] : [`addr add ${address} dev ${wireGuardDevice}`]),
    ...(isUp && mtu === mtuFor(inputs) ? [] : [`link set ${wireGuardDevice} mtu ${mtuFor(inputs)} up`]),
  ];
}
