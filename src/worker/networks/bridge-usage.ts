import { Backoff } from '../../model/async/backoff.js';
import { messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import type { KernelNetworks } from '../../network/kernel/kernel-networks.js';
import type { NetworkTopology } from '../../network/routes/network-table.js';
import type { Engine } from '../engine/engine.js';
import type { EngineNetwork } from '../engine/engine-networks.js';
import { networkLabel } from './network-labels.js';

export interface BridgeUsageOptions extends Pick<Runtime, 'clock' | 'log'> {
  nodeID: string;
  engine: Engine;
  kernel: KernelNetworks | undefined;
  topology(): NetworkTopology;
  /** Called when the engine has a bridge for an overlay network. */
  onBridges(): void;
}

/** A requested network is kept for this long even if unused: its container may not exist yet. */
const unusedGrace_ms = 10_000;
/** Delay before unused networks are removed, so that one pass removes several. */
const removalDelay_ms = 2_000;
/** Backoff for networks that could not be removed. */
const retry_ms_min = 2_000;
const retry_ms_max = 60_000;

/** Knows who uses the engine's bridges for the cluster's networks, and removes the others. A network is never created and removed at once. */
export class BridgeUsage {
  /** Networks by task, until the task is released. The managers' announcement may arrive after the container was created. */
  readonly networksByTask = new Map<string, readonly string[]>();
  private readonly creating = new Map<string, Promise<EngineNetwork[]>>();
  private readonly removing = new Map<string, Promise<void>>();
  /** When a network was last requested, in monotonic time. */
  private readonly ensuredAt_ms = new Map<string, number>();
  private cancelRemoval: (() => void) | undefined;
  private cancelRetry: () => void = () => {};
  private readonly backoff = new Backoff(retry_ms_min, retry_ms_max);
  /** True before the first pass: a previous agent may have left bridges. */
  private mayHaveBridges = true;
  private isClosed = false;

  constructor(private readonly options: BridgeUsageOptions) {}

  /** Keeps the network for a container that does not exist yet. */
  recordRequest(networkID: string): void {
    this.ensuredAt_ms.set(networkID, this.options.clock.monotonic());
  }

  recordBridges(): void {
    this.mayHaveBridges = true;
    this.options.onBridges();
  }

  /** Resolves when no network is being created or removed any more. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.cancelRemoval?.();
    this.cancelRetry();
    await Promise.allSettled([...this.creating.values(), ...this.removing.values()]);
  }

  /** Tasks that start together share one creation. */
  createOnce(id: string, create: () => Promise<EngineNetwork[]>): Promise<EngineNetwork[]> {
    return this.creating.getOrInsertComputed(id, () => {
      const removed = this.removing.get(id) ?? Promise.resolve();
      return removed.then(create).finally(() => this.creating.delete(id));
    });
  }

  removeUnusedLater(): void {
    if (this.isClosed || this.options.kernel === undefined || !this.mayHaveBridges) return;
    this.cancelRemoval ??= this.options.clock.after(removalDelay_ms, () => {
      this.cancelRemoval = undefined;
      void this.removeUnused();
    });
  }

  private async removeUnused(): Promise<void> {
    const { engine, log } = this.options;
    let kept = 0;
    let failed = 0;
    try {
      const existing = await engine.networks(networkLabel);
      const unused = existing.filter(({ labels }) => !this.isUsed(labels[networkLabel] ?? ''));
      // Stopped containers need their network at the next start.
      const containers = unused.length === 0 ? [] : await engine.list({});
      const referenced = new Set(containers.flatMap(({ networks }) => networks.flatMap(({ id, name }) => [id, name])));
      for (const { id, name, labels } of existing) {
        const networkID = labels[networkLabel] ?? '';
        const isReferenced =
          this.options.topology().networks.has(networkID) && (referenced.has(id) || referenced.has(name));
        if (this.isClosed || isReferenced || this.isUsed(networkID) || this.creating.has(networkID)) kept += 1;
        else if (!(await this.remove(id, networkID))) failed += 1;
      }
      if (kept > 0) this.options.onBridges();
      this.mayHaveBridges = kept + failed + this.creating.size > 0;
      await this.options.kernel?.refresh();
    } catch (error) {
      log.debug('could not list unused networks', { reason: messageOf(error) });
      failed += 1;
    }
    this.cancelRetry();
    if (failed === 0 && this.ensuredAt_ms.size > 0)
      this.cancelRetry = this.options.clock.after(unusedGrace_ms, () => this.removeUnusedLater());
    if (failed === 0) this.backoff.reset();
    else if (!this.isClosed) {
      this.cancelRetry = this.options.clock.after(this.backoff.next_ms(), () => this.removeUnusedLater());
    }
  }

  /** Returns whether the network was removed. Requests for the network meanwhile wait and create it again. */
  async remove(id: string, networkID: string): Promise<boolean> {
    const { engine, log } = this.options;
    let isGone = false;
    const removing = engine
      .removeNetwork(id)
      .then(
        () => {
          isGone = true;
          log.info('overlay network removed from this node', { id: networkID });
        },
        (error) => log.debug('could not remove an overlay network', { id: networkID, reason: messageOf(error) }),
      )
      .then(() => {
        this.removing.delete(networkID);
      });
    this.removing.set(networkID, removing);
    await removing;
    return isGone;
  }

  /** Whether a local task is on the network, or is being connected to it. */
  private isUsed(networkID: string): boolean {
    const { nodeID, clock } = this.options;
    const brought_ms = this.ensuredAt_ms.get(networkID);
    if (brought_ms !== undefined) {
      if (clock.monotonic() - brought_ms < unusedGrace_ms) return true;
      this.ensuredAt_ms.delete(networkID);
    }
    for (const networks of this.networksByTask.values()) if (networks.includes(networkID)) return true;
    for (const { NetworkID, Endpoints } of this.options.topology().services.values()) {
      if (NetworkID === networkID && Endpoints.some((one) => one.NodeID === nodeID)) return true;
    }
    return false;
  }
}
