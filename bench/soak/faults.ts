import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../../test/helpers/eventually.js';
import { leaderOf, nodesOf } from '../../test/helpers/service.js';
import { engineOutput, type SoakCluster, type Step } from './cluster.js';

/** Only a leader marks a node as down, so this also waits for an election. */
function waitUntilDown(cluster: SoakCluster, lost: Host): Promise<void> {
  const witness = cluster.managers.find((host) => host !== lost)!;
  return eventually(async () => {
    const node = (await nodesOf(witness)).find(({ Description }) => Description.Hostname === lost.name);
    return node?.Status.State === 'down' ? undefined : `${lost.name} is ${node?.Status.State}`;
  });
}

/** No fault ends a daemon: a restart would hide its leaks. */
export const faults: Record<string, Step> = {
  async 'killed container'(cluster) {
    const host = cluster.pick(cluster.hosts);
    await engineOutput(host, 'kill', await engineOutput(host, 'ps', '--quiet'));
  },

  async 'engine restart'(cluster) {
    const host = cluster.pick(cluster.hosts);
    await host.stopEngine().finally(() => host.startEngine());
  },

  async partition(cluster) {
    const host = cluster.pick(cluster.hosts);
    await host.partition();
    await waitUntilDown(cluster, host).finally(() => host.heal());
  },

  async 'lost leader'(cluster) {
    const leader = await leaderOf(cluster.hosts, cluster.pick(cluster.managers));
    await leader.signalDaemon('SIGSTOP');
    await waitUntilDown(cluster, leader).finally(() => leader.signalDaemon('SIGCONT'));
  },
};
