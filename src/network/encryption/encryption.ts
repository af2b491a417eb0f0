import { messageOf, ShoalError } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import type { DataPathKey, NetworkPeer } from '../../model/types.js';
import { runBatch } from '../overlay/apply-tunnel.js';
import type { NetworkTopology } from '../routes/network-table.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { encryptedPort, encryptingPeers } from './encrypting-peers.js';
import { newEpoch } from './ipsec-capability.js';
import { observeXfrmConfig } from './observed-xfrm.js';
import type { IPsecEndpoint } from './security-associations.js';
import { desiredXfrmConfig, emptyXfrmConfig, redactKeys, type XfrmConfig, xfrmCommands } from './xfrm-config.js';

export interface EncryptionOptions extends Pick<Runtime, 'random' | 'log'> {
  nodeID: string;
  tools: KernelTools;
  /** The epoch of the states in the kernel, or a new one; see NodeEncryption. */
  epoch: number;
}

/** Keeps the kernel's IPsec states and policies in sync: they encrypt the tunnel of encrypted networks, and drop everything else on its port. */
export class Encryption {
  /** Undefined until the managers have sent the keys. */
  private keys: readonly DataPathKey[] | undefined;
  private current: number;
  /** The kernel's configuration, unless another program changed it since; undefined when unknown. */
  private applied: XfrmConfig | undefined;
  /** States in use were removed since the epoch began: should this node need them again, they must have other keys. */
  private wasRemoved = false;
  /** Whether the states that a former daemon left were looked at. */
  private hasAdopted = false;
  /** The latest derived configuration, and its inputs. */
  private last: { about: string; keys: readonly DataPathKey[]; program: XfrmConfig } | undefined;
  /** Called when the kernel has lost its packet counters, so that peers must use other keys with this node. */
  onEpoch: () => void = () => {};

  constructor(private readonly options: EncryptionOptions) {
    this.current = options.epoch;
  }

  get epoch(): number {
    return this.current;
  }

  /** Whether this node has encrypted networks; undefined until that is known: the configuration of a former daemon stays. */
  get isEnabled(): boolean | undefined {
    return this.keys && this.keys.length > 0;
  }

  /** In order of generation; none: this node has no task on an encrypted network. */
  setKeys(keys: readonly DataPathKey[]): void {
    this.keys = keys;
  }

  /** Applies the desired configuration; with `isResync` also where another program changed it. Throws what the tools throw. */
  async apply(topology: NetworkTopology, isResync: boolean): Promise<void> {
    const { tools, nodeID, log } = this.options;
    const before = this.applied;
    const isNothing = before === emptyXfrmConfig && !this.isEnabled;
    if (this.isEnabled === undefined || isNothing) return;
    if (before !== undefined && !isResync) return this.reconcile(topology, before);
    const found = await observeXfrmConfig(tools);
    const hasMoved =
      hasChangedAddress(found, topology, nodeID) ||
      (!this.hasAdopted && hasOtherKeys(found, this.desired(topology, found)));
    this.hasAdopted = true;
    if (before !== undefined && isMissingStates(before, found)) {
      log.warn('IPsec state was removed externally; restored with new keys', { node: nodeID });
      this.startNewEpoch();
    } else if (this.wasRemoved || hasMoved) this.startNewEpoch();
    await this.reconcile(topology, found);
  }

  /** The differences from the desired configuration, a line each, without keys. Throws what the tools throw. */
  async differences(topology: NetworkTopology): Promise<string[]> {
    if (this.isEnabled === undefined || (this.applied === emptyXfrmConfig && !this.isEnabled)) return [];
    const found = await observeXfrmConfig(this.options.tools);
    const lines = xfrmCommands(this.desired(topology, found), found);
    return lines.map((line) => `not applied: ip ${redactKeys(line)}`);
  }

  /** The configuration was removed; `wasThere`: it had states with packet counters. */
  markRemoved(wasThere: boolean): void {
    this.applied = undefined;
    this.wasRemoved ||= wasThere;
  }

  /** New states count packets from 0 again. With the same keys that would reuse nonces, and peers would drop them as replayed. */
  private startNewEpoch(): void {
    this.current = newEpoch(this.options.random, this.current);
    this.wasRemoved = false;
    this.onEpoch();
  }

  /** Peers with states stay, though their last task on an encrypted network has ended: both ends must keep their packet counters. */
  private desired(topology: NetworkTopology, found: XfrmConfig): XfrmConfig {
    const self = topology.peers.get(this.options.nodeID);
    if (self === undefined || !this.isEnabled) return emptyXfrmConfig;
    const known = new Set(found.states.flatMap(({ from, to }) => [from, to]));
    const peers = encryptingPeers(topology, self.ID, known).map((peer) => ipsecEndpointOf(peer, peer.EncryptionEpoch));
    const own = { ...ipsecEndpointOf(self, this.current), localAddress: topology.localAddress };
    return this.programOf(own, peers, encryptedPort(self));
  }

  /** Deriving takes some 50 µs a peer, and mostly nothing has changed. */
  private programOf(self: IPsecEndpoint, peers: readonly IPsecEndpoint[], port: number): XfrmConfig {
    const { keys = [] } = this;
    const about = JSON.stringify([self, peers, port]);
    if (this.last?.about !== about || this.last.keys !== keys) {
      this.last = { about, keys, program: desiredXfrmConfig(self, peers, keys, port) };
    }
    return this.last.program;
  }

  private async reconcile(topology: NetworkTopology, found: XfrmConfig): Promise<void> {
    const desired = this.desired(topology, found);
    this.applied = undefined;
    await runXfrmCommands(xfrmCommands(desired, found), this.options.tools);
    this.applied = desired;
    if (desired === emptyXfrmConfig && found.states.length > 0) this.startNewEpoch();
  }
}

/** Removes the configuration, also that of a former daemon; resolves with whether there was any state. Throws what the tools throw. */
export async function removeXfrmConfig(tools: KernelTools): Promise<boolean> {
  const found = await observeXfrmConfig(tools).catch(() => emptyXfrmConfig); // a kernel without IPsec
  await runXfrmCommands(xfrmCommands(emptyXfrmConfig, found), tools);
  return found.states.length > 0;
}

/** Keys are passed on standard input, where no process list shows them. */
async function runXfrmCommands(lines: readonly string[], tools: KernelTools): Promise<void> {
  try {
    await runBatch('ip', lines, tools);
  } catch (error) {
    throw new ShoalError('unavailable', redactKeys(messageOf(error)));
  }
}

function ipsecEndpointOf({ ID, Number: number, Address: address }: NetworkPeer, epoch: number): IPsecEndpoint {
  return { ID, Number: number, epoch, address };
}

function isMissingStates(before: XfrmConfig, found: XfrmConfig): boolean {
  const there = new Set(found.states.map(({ to, spi, key }) => `${to} ${spi} ${key}`));
  return before.states.some(({ to, spi, key }) => !there.has(`${to} ${spi} ${key}`));
}

/** Whether states are for a former address of this node. Should it return to that address, the counters would start from 0 again. */
function hasChangedAddress({ states }: XfrmConfig, { peers, localAddress }: NetworkTopology, nodeID: string): boolean {
  const own = localAddress ?? peers.get(nodeID)?.Address;
  return own !== undefined && states.some(({ from, to }) => from !== own && to !== own);
}

/** Behind NAT, only the keys show that the address has changed: the former daemon left none that is still in use. */
function hasOtherKeys(found: XfrmConfig, desired: XfrmConfig): boolean {
  const keys = new Set(desired.states.map(({ key }) => key));
  return found.states.length > 0 && keys.size > 0 && !found.states.some(({ key }) => keys.has(key));
}
