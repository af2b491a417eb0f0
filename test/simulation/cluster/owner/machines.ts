import assert from 'node:assert/strict';
import { type BackedUpState, replaceManagers } from '../../../../src/manager/backup/open-backup.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { isUnderWay } from '../../../../src/manager/volumes/changes.js';
import { initialiseFromState } from '../../../../src/raft/start-raft.js';
import { Store } from '../../../../src/store/store.js';
import type { View } from '../../../../src/store/view.js';
import { processClock, type World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import { DataScenario } from '../volume-moves/data-scenario.js';

/** How machines leave a cluster and come back, and how its managers are restored. */
export abstract class MachinesScenario extends DataScenario {
  private joins = 0;

  /** `volume`: the name under which the cluster knows the owner's data. */
  constructor(
    world: World,
    managers: number,
    protected readonly volume: string,
  ) {
    super(world, { managers, workers: 2 });
  }

  protected isOn({ name }: Host): boolean {
    return this.cluster.links.isOn(name);
  }

  protected async until(what: string, holds: () => boolean): Promise<void> {
    await this.pass(120_000, holds);
    assert.ok(holds(), `it is not true within two minutes that ${what}`);
  }

  /** Not by `swarm update`, which needs a certificate authority. */
  protected labelCluster(labels: Record<string, string>): Promise<void> {
    this.tell(`the cluster gets the labels ${JSON.stringify(labels)}`);
    return this.propose(() => {
      const cluster = this.view.cluster()!;
      const Labels = { ...cluster.Spec?.Labels, ...labels };
      return [updateIfUnchanged('Cluster', { ...cluster, Spec: { ...cluster.Spec, Labels } })];
    });
  }

  /** Until the managers know which nodes are up, and have acted on that. */
  protected async awaitManagers(): Promise<void> {
    const stateOf = (nodeID: string) => (this.hostOf(nodeID)?.process ? 'ready' : 'down');
    await this.until('the states of nodes are known', () =>
      [...this.view.list('Node')].every(({ ID, Status }) => Status?.State === stateOf(ID)),
    );
    await this.pass(2_000);
    await this.until('no volume is changing', () => ![...this.view.list('VolumeChange')].some(isUnderWay));
  }

  /** A machine that the managers do not know leaves, and joins again. */
  protected async switchOn(host: Host): Promise<void> {
    if (this.view.get('Node', host.nodeID) === undefined) {
      this.leave(host);
      const Spec = { Role: 'worker', Availability: 'active', Labels: {} } as const;
      await this.propose(() => [{ Action: 'create', Node: { ID: host.nodeID, Spec, Status: { State: 'unknown' } } }]);
    }
    host.powerOn();
    await this.until(`${host.name} is connected`, () => host.process?.worker?.hasSession === true);
    await this.pass(1_000);
  }

  protected leave(host: Host, raftID = 0): void {
    host.becomeNode(`${host.name}x${++this.joins}x`.padEnd(25, '0'), raftID);
    this.cluster.checks.volumes.giveUp(this.volume); // it knows nodes; the database knows machines
  }

  /** As `swarm restore` on the first manager's machine. The other managers join as workers. */
  protected async restoreManagers(backup: View): Promise<void> {
    const { cluster, world } = this;
    const store = Store.copyOf(backup);
    const [manager, raftID] = [cluster.hosts[0]!, store.cluster()!.NextRaftID];
    const strangers = cluster.hosts.slice(1).filter((host) => host.raftID > 0 || !store.get('Node', host.nodeID));
    for (const host of strangers) this.leave(host);
    this.leave(manager, raftID);
    const { nodeID, address } = manager;
    const clock = processClock(world, 1, () => true);
    const index = replaceManagers(
      { store } as BackedUpState,
      { nodeID, raftID, address, certificateExpiry: '' },
      clock,
    );
    cluster.replaceManagers(manager);
    cluster.checks.restoreFrom(backup);
    await this.complete(
      initialiseFromState(manager.disk.mount(), { id: raftID, nodeID, address }, index, store.snapshot()),
    );
    manager.powerOn();
    await this.until('the restored manager leads', () => cluster.leader !== undefined);
    for (const host of [manager, ...strangers]) if (this.isOn(host)) await this.switchOn(host);
  }
}
