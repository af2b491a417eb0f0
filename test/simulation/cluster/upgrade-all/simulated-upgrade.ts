import assert from 'node:assert/strict';
import type { UpgradeAllOptions } from '../../../../src/features/cluster-upgrade/cli/upgrade-all.js';
import type { UpgradeOverview } from '../../../../src/features/cluster-upgrade/run/stored-run.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { newestLevel, supportedLevelOf } from '../../../../src/model/feature-level.js';
import { daemonError, PlayedNode, PlayedUpgrade } from '../../../helpers/upgrades/played-upgrade.js';
import type { World } from '../../world.js';
import type { Cluster } from '../cluster.js';
import { callApi } from '../features/api-calls.js';
import type { Host } from '../hosts/host.js';

/** `shoal upgrade --all` for the hosts that a cluster has now. Packages are played; the driver, its routes and the restarts are real. */
export class SimulatedUpgrade {
  readonly nodes = new Map<string, PlayedNode>();
  restarting: Host | undefined;
  restarts = 0;
  private readonly world: World;

  constructor(private readonly cluster: Cluster) {
    this.world = cluster.world;
    for (const host of cluster.hosts) this.nodes.set(host.nodeID, new PlayedNode(this.world, () => this.restart(host)));
  }

  /** One command, which must succeed. */
  async runToEnd(): Promise<void> {
    const { world, cluster } = this;
    const command = this.start(world.pick(cluster.managers)!, 'run', {});
    await world.run(world.now_ms + 300_000, () => command.code !== undefined);
    assert.equal(command.code, 0, command.out + command.err);
    assert.equal(this.restarts, cluster.hosts.length);
  }

  /** The command goes on while the world runs. */
  start(from: Host, runID: string, options: Partial<UpgradeAllOptions>): PlayedUpgrade {
    const call = (method: string, path: string, body?: unknown) =>
      callApi(this.world, from, method, path, body).catch((thrown) => {
        throw thrown instanceof ShoalError ? daemonError(thrown.code, thrown.message) : thrown;
      });
    const command = new PlayedUpgrade(this.world, this.nodes, from.nodeID, {
      overview: async () => (await call('GET', `/shoal/upgrade?run=${runID}`)) as UpgradeOverview,
      record: async (run) => void (await call('POST', `/shoal/upgrade/runs/${runID}`, run)),
      forget: async () => void (await call('DELETE', `/shoal/upgrade/runs/${runID}`)),
    });
    command.start({ FeatureLevel: newestLevel }, options).catch((error) => this.cluster.failed(error));
    return command;
  }

  private async restart(host: Host): Promise<void> {
    const { world, cluster, restarting } = this;
    if (restarting !== undefined) cluster.failed(new Error(`${host.name} restarts beside ${restarting.name}`));
    if (host.raftID === 0 && !cluster.managers.every(({ nodeID }) => this.nodes.get(nodeID)!.isNew))
      cluster.failed(new Error(`${host.name} is upgraded before a manager`));
    this.restarts++;
    this.restarting = host;
    host.installed = newestLevel;
    await host.restart('stop', world.between(200, 3_000));
    const isReady = () => {
      const node = cluster.leader?.view?.get('Node', host.nodeID);
      const isInSession = node?.Status?.State === 'ready' && supportedLevelOf(node) === newestLevel;
      return isInSession && (host.raftID === 0 || host.manager?.raft.status().leader === cluster.leader?.raftID);
    };
    do await world.sleep(500);
    while (!isReady());
    this.restarting = undefined;
  }
}
