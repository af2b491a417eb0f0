import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../src/manager/replicated-store/optimistic-updates.js';
import { newestLevel } from '../../../src/model/feature-level.js';
import type { Cluster } from './cluster.js';
import type { Host } from './hosts/host.js';

/** Of a setting that the newest build does not have. */
const removedLabel = 'shoal.task-ports';

/** Brings every host to the newest build, one after the other in any order, and some of them back in between. */
export class Upgrades {
  constructor(
    private readonly cluster: Cluster,
    private readonly within_ms: number,
  ) {}

  async run(): Promise<void> {
    const { world, hosts } = this.cluster;
    const pause_ms = this.within_ms / (2 * hosts.length);
    for (let left = this.older; left.length > 0; left = this.older) {
      await world.sleep(world.between(10, pause_ms));
      this.#returnToOldDefaults();
      await this.install(world.pick(left) as Host, newestLevel);
      const back = world.pick(hosts.filter(({ installed }) => installed === newestLevel)) as Host;
      if (world.oneIn(4) && this.canGoBack(back)) await this.install(back, this.cluster.level);
    }
  }

  /** To be called once all has come to rest. */
  checkMigrated(): void {
    const { FeatureLevel, Defaults, Spec } = this.cluster.leader!.view!.cluster()!;
    assert.equal(FeatureLevel, newestLevel, 'the feature level');
    assert.ok(!Defaults && !(removedLabel in Spec!.Labels), 'the cluster still has former settings');
  }

  /** As `swarm update --defaults 0.3 --task-ports open` at a manager of the previous release. Faults may keep it from being applied. */
  #returnToOldDefaults(): void {
    const manager = this.cluster.managers.find(({ process }) => process?.level === this.cluster.level);
    const cluster = manager?.view?.cluster();
    if (!manager || !cluster) return;
    const Spec = { ...cluster.Spec!, Labels: { ...cluster.Spec!.Labels, [removedLabel]: 'open' } };
    const update = updateIfUnchanged('Cluster', { ...cluster, Spec, Defaults: { Version: '0.3', Kept: [] } });
    manager.propose({ Time: cluster.UpdatedAt, Operations: [update] }).catch(() => {});
  }

  private get older(): Host[] {
    return this.cluster.hosts.filter(({ installed }) => installed < newestLevel);
  }

  /** Until the last manager is upgraded; then the feature level rises. */
  private canGoBack(host: Host): boolean {
    return host.raftID === 0 || this.cluster.managers.some((other) => other !== host && other.installed < newestLevel);
  }

  private async install(host: Host, level: number): Promise<void> {
    const { world, trace, links } = this.cluster;
    trace.add(`${host.name} gets the build with level ${level}`);
    host.installed = level;
    if (!links.isOn(host.name)) return; // it starts with the new build
    if (world.oneIn(3)) host.kill();
    else await host.stop();
    await world.sleep(world.between(1, 2_000));
    if (links.isOn(host.name)) host.start();
  }
}
