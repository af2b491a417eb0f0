import { messageOf } from '../../model/errors.js';
import { isEncrypted } from '../../model/network/encrypted-networks.js';
import type { Runtime } from '../../model/runtime.js';
import type { Network } from '../../model/types.js';
import { encryptedTunnel } from '../kernel/identifiers.js';
import type { ObservedState, ObservedTunnel } from '../kernel/observed-state.js';
import { missingCommands, sysctlDifferences } from '../kernel/verify.js';
import { applyTunnel } from '../overlay/apply-tunnel.js';
import { type DesiredTunnel, desiredEncryptedTunnel } from '../overlay/desired-tunnels.js';
import { tunnelDeviceMTU } from '../overlay/mtu.js';
import type { NetworkTopology } from '../routes/network-table.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { encryptedPort, encryptingPeers } from './encrypting-peers.js';
import { type Encryption, removeXfrmConfig } from './encryption.js';

export interface EncryptedOverlayOptions extends Pick<Runtime, 'log' | 'limitations'> {
  nodeID: string;
  tools: KernelTools;
  /** Left out if this kernel does not support IPsec. */
  encryption?: Encryption | undefined;
}

/** What the tunnel's desired state is computed from. */
export interface OverlayInputs {
  topology: NetworkTopology;
  localNetworks: readonly Network[];
  /** MTU of the machine's own network; undefined if unknown. */
  underlayMTU: number | undefined;
  /** Whether the kernel supports IPv6. */
  supportsIPv6: boolean;
}

/**
 * The tunnel of encrypted networks (VXLAN inside IPsec ESP). encrypting-peers.ts says which nodes share such networks, security-associations.ts
 * derives the keys of each pair, xfrm-config.ts has the states and policies for the kernel, and encryption.ts keeps them in sync. A failure here
 * does not affect networks that are not encrypted.
 */
export class EncryptedOverlay {
  private failure = '';

  constructor(private readonly options: EncryptedOverlayOptions) {}

  /** Why the desired state could not be applied; '' when it is. */
  get error(): string {
    return this.options.encryption === undefined ? 'the kernel of this node does not support encryption' : this.failure;
  }

  /** Whether the last attempt to apply the desired state failed. */
  get hasFailed(): boolean {
    return this.failure !== '';
  }

  /** Whether the tunnel exists, or is about to. */
  isEnabled({ networks }: NetworkTopology, { encrypted }: Pick<ObservedState, 'encrypted'>): boolean {
    const { encryption } = this.options;
    if (encryption === undefined) return false;
    return encryption.isEnabled === undefined
      ? encrypted.tunnel !== undefined
      : encryption.isEnabled && [...networks.values()].some(isEncrypted);
  }

  /** Applies the desired state, and returns the resulting one. Never rejects. */
  async apply(inputs: OverlayInputs, observed: ObservedState, isResync: boolean): Promise<ObservedTunnel> {
    const { encryption, log } = this.options;
    if (encryption === undefined ? observed.encrypted.tunnel === undefined : encryption.isEnabled === undefined) {
      return observed.encrypted;
    }
    try {
      // The policies that require encryption are the first to be added and the last to be removed.
      const desired = this.desired(inputs, observed);
      if (desired.tunnel !== undefined) await encryption?.apply(inputs.topology, isResync);
      // A new device has no settings yet.
      const how = { isResync: isResync || observed.encrypted.tunnel === undefined, balancesPorts: false };
      const result = await applyTunnel(desired, observed.encrypted, how, this.options.tools);
      if (desired.tunnel === undefined) await encryption?.apply(inputs.topology, isResync);
      if (this.failure !== '') log.info('encrypted networks are applied to the kernel again');
      this.failure = '';
      this.options.limitations?.set('encryption-failed', undefined);
      return result;
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.failure) log.error('encrypted networks not applied to the kernel', { reason });
      this.failure = reason;
      const networkIDs = inputs.localNetworks.filter(isEncrypted).map(({ ID }) => ID);
      this.options.limitations?.set('encryption-failed', reason, networkIDs);
      return observed.encrypted;
    }
  }

  /** The differences from the desired state, a line each, without keys. Throws what the tools throw. */
  async differences(inputs: OverlayInputs, observed: ObservedState): Promise<string[]> {
    const { encryption, tools } = this.options;
    if (encryption !== undefined && encryption.isEnabled === undefined) return [];
    const desired = this.desired(inputs, observed);
    return [
      ...missingCommands(desired, observed.encrypted),
      ...((await encryption?.differences(inputs.topology)) ?? []),
      ...sysctlDifferences(desired, false, tools),
    ];
  }

  /** Removes the tunnel, also that of a former daemon. Throws what the tools throw. */
  async remove(): Promise<void> {
    const { encryption, tools } = this.options;
    const { device } = encryptedTunnel;
    const isThere = tools.hasDevice(device);
    if (isThere) await tools.run('ip', ['link', 'del', device]);
    const wasThere = (isThere || encryption !== undefined) && (await removeXfrmConfig(tools));
    encryption?.markRemoved(wasThere);
  }

  private desired(
    { topology, localNetworks, underlayMTU, supportsIPv6 }: OverlayInputs,
    observed: ObservedState,
  ): DesiredTunnel {
    const { nodeID } = this.options;
    const self = topology.peers.get(nodeID);
    const port = this.isEnabled(topology, observed) && self !== undefined ? encryptedPort(self) : undefined;
    const peers = encryptingPeers(topology, nodeID);
    const mtu = tunnelDeviceMTU(encryptedTunnel, topology.networks.values(), underlayMTU);
    return desiredEncryptedTunnel(topology, nodeID, localNetworks, mtu, { peers, port, supportsIPv6 });
  }
}
