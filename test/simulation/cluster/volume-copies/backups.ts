import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { newID } from '../../../../src/model/ids.js';
import { volumeNamesOf } from '../../../../src/model/volume/copies.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import { Repository, type StoredSnapshot } from '../hosts/repository.js';
import type { Moment } from '../hosts/volume-disk.js';
import { service, setups } from '../volume-moves/setups.js';
import { CopyingScenario } from './copying-scenario.js';

const period_ms = 15_000;
const moments: readonly Moment[] = ['opened', 'reading', 'frozen', 'committed', 'saving', 'saved'];
const phasesOfRestore = ['waiting', 'filling', 'stopping', 'installing', 'done'] as const;
const usedSetups = ['one replica', 'two services', 'two volumes', 'a chain', 'at most one', 'start-first', 'a sidecar'];
const restores = ['in place', 'on another node', 'after the loss of its node', 'under a new name'] as const;

/** A database is backed up on a schedule and restored, and both meet faults. */
class BackupsScenario extends CopyingScenario {
  private readonly repository = new Repository('s3:https://store.example/backups', 'secret');
  private clones = 0;
  /** The id of the run of each record for each planned time. */
  private readonly runs = new Map<string, string>();

  async run(seed: number) {
    const result = await this.play(async () => {
      await this.setUp(usedSetups[seed % usedSetups.length]!);
      await this.keepSchedule();
      for (const kind of restores) {
        await this.disturbBackup();
        await this.restore(kind);
      }
      await this.keepSchedule();
      await this.clear();
    });
    return { ...result, snapshots: this.repository.made.length };
  }

  /** Whatever fails, no planned time has two runs. */
  protected override check(view: View): void {
    for (const { ID, Run } of view.list('VolumeBackup')) {
      if (Run === null) continue;
      const key = `${ID} ${Math.floor(Date.parse(Run.RequestedAt) / period_ms)}`;
      assert.equal(this.runs.get(key) ?? Run.ID, Run.ID, `the planned time before ${Run.RequestedAt} has two runs`);
      this.runs.set(key, Run.ID);
    }
  }

  private async setUp(setup: string): Promise<void> {
    const { repository, world } = this;
    for (const host of this.cluster.hosts) host.volumes.repository = repository;
    this.rules.watch(repository);
    const Secret = { ID: newID(world.random), Spec: { Name: 'restic', Data: Buffer.from(repository.password) } };
    await this.propose(() => {
      const cluster = this.view.cluster()!;
      const Labels = { ...cluster.Spec?.Labels, 'shoal.volume.backup.keep-within': '20s' };
      return [
        { Action: 'create', Secret },
        updateIfUnchanged('Cluster', { ...cluster, Spec: { ...cluster.Spec, Labels } }),
      ];
    });
    const copies = this.oneOf([0, 0, 1]);
    await this.deploy(
      setup,
      setups[setup]!('db', 'data'),
      { copies, isAutomatic: copies > 0 && world.oneIn(2) },
      {
        'shoal.volume.backup': `@every ${period_ms / 1000}s`,
        'shoal.volume.backup.repository': repository.location,
        'shoal.volume.backup.password': 'restic',
        'shoal.volume.backup.keep': 'last=4',
      },
    );
    await this.recover();
  }

  /** Without faults, and with a leader that hands over, each planned time has one snapshot. */
  private async keepSchedule(): Promise<void> {
    const { repository } = this;
    const series = () => repository.made[0]!.description.Series;
    const countIn = (all: readonly StoredSnapshot[]) =>
      all.filter(({ description }) => description.Series === series()).length;
    // The simulated pause of a killed daemon lasts until its limit, which also ends that of a later backup.
    await this.until('no task is paused', 30_000, () =>
      this.cluster.hosts.every(({ volumes }) => volumes.freezes.size === 0),
    );
    for (let count = countIn(repository.made), next = count + 2; count < next; count++)
      await this.until('a backup is made', 2 * period_ms, () => countIn(repository.made) > count);
    const before = countIn(repository.made);
    const end_ms = this.world.now_ms + 3.5 * period_ms;
    await this.pass(period_ms - this.world.between(0, 6_000));
    this.happens('the leader hands over');
    await this.complete(this.cluster.leader!.manager!.transferLeadership());
    await this.pass(end_ms - this.world.now_ms);
    assert.equal(countIn(repository.made) - before, 3, 'three planned times have another number of snapshots');
    // The removal waits for the backups of other services, and must end before the next planned time.
    await this.until('retention keeps four snapshots', period_ms / 3, () => countIn(repository.snapshots) === 4);
  }

  private async disturbBackup(): Promise<void> {
    const moment = this.oneOf(moments);
    await this.reachMoment(this.home, moment);
    this.happens(`the moment ${moment} of a backup`);
    await this.anything(this.home);
    await this.linger();
    await this.recover();
  }

  private async restore(kind: (typeof restores)[number]): Promise<void> {
    const { home, world, rules } = this;
    // Retention does not take it meanwhile.
    const snapshot = this.repository.snapshots.findLast(({ contents }) => contents.has(this.volume))!;
    if (kind === 'after the loss of its node') {
      await this.faults[this.oneOf(['a power cut', 'a cut'])]!(home);
      await this.pass(35_000);
    }
    if (kind === 'under a new name' && snapshot.contents.size > 1) return this.recover();
    const As = kind === 'under a new name' ? `clone${++this.clones}` : '';
    const Node = kind === 'on another node' ? this.oneOf(this.others(this.home)).nodeID : '';
    this.happens(`a restore ${kind}`);
    const id = await this.beginRestore(snapshot, { As, Node });
    // In place, the installation is the one step that changes the data of the running service.
    const phase = kind === 'in place' && !world.oneIn(3) ? 'installing' : this.oneOf(phasesOfRestore);
    await this.reachPhase(id, phase);
    this.happens(`the phase ${phase}`);
    const isDisturbed = !world.oneIn(4);
    if (!isDisturbed) await this.reachPhase(id, 'done');
    else if (world.oneIn(5)) await this.cancel(id);
    else await this.anything(this.hostOf(rules.changes.get(id)!.ToNodeID));
    await this.linger();
    await this.recover();
    const { Phase, Error: why } = rules.changes.get(id)!;
    assert.ok(isDisturbed || Phase === 'done', `without a fault the restore has failed: ${why}`);
    if (As !== '') await this.useClone(As, Phase === 'done');
  }

  private async beginRestore({ description }: StoredSnapshot, fields: object): Promise<string> {
    const body = { Snapshot: description.ID, Replace: true, ...fields };
    const answer = (await this.call('POST', `/shoal/volumes/${this.volume}/restore`, body)) as { Move: { ID: string } };
    return answer.Move.ID;
  }

  /** A service finds the snapshot under the new name. A restore that has failed leaves no volume of that name. */
  private async useClone(name: string, isDone: boolean): Promise<void> {
    const holders = this.cluster.hosts.filter(({ volumes }) => volumes.has(name));
    assert.equal(holders.length, isDone ? 1 : 0, `${name} is on ${holders.map((host) => host.name)}`);
    if (!isDone) return this.discardRemains(name);
    await this.call('POST', '/services/create', service(name, [name]));
    await this.until('the clone serves', 30_000, () => this.histories.current(name)[0]!.isUsed);
    await this.call('DELETE', `/services/${name}`);
  }

  /** Nobody knows how far a node that was lost has got with the installation. No volume stands in for what it may have, so only force removes that. */
  private async discardRemains(name: string): Promise<void> {
    const remains = [...this.view.list('VolumeCopy')].filter(
      (copy) => copy.Purpose === 'replaced' && volumeNamesOf(copy).includes(name),
    );
    for (const { ID } of remains) {
      await assert.rejects(this.call('DELETE', `/shoal/volume-copies/${ID}`), /may be all that is left .* --force/);
      await this.call('DELETE', `/shoal/volume-copies/${ID}?force=true`);
    }
  }

  private async anything(host: Host): Promise<void> {
    const what = this.oneOf(['node', 'node', 'node', 'leader', 'repository', 'update', 'move']);
    if (what === 'node' || what === 'leader') return this.fault(what, what === 'node' ? host : this.cluster.leader!);
    this.happens(`trouble with the ${what}`);
    if (what === 'repository') this.repository.isReachable = false;
    else if (what === 'update') await this.update('db');
    else await this.refusable(`/shoal/volumes/${this.volume}/move?node=${this.home.nodeID}`, {});
  }

  protected override repair(): void {
    this.repository.isReachable = true;
    super.repair();
  }
}

export function simulateVolumeBackups(world: World, seed: number) {
  return new BackupsScenario(world, { rebalances: true }).run(seed);
}
