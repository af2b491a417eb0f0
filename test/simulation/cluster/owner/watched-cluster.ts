import assert from 'node:assert/strict';
import { isUnderWay } from '../../../../src/manager/volumes/changes.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { Secret, Service, Task, TrashEntry, VolumeChange, VolumeList } from '../../../../src/model/types.js';
import { isDirectoryName } from '../../../../src/model/volume/aliases.js';
import { copyLabel, volumeNamesOf } from '../../../../src/model/volume/copies.js';
import type { Commit, View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { callApi } from '../features/api-calls.js';
import { SimulatedCommand } from '../features/command-line.js';
import type { Host } from '../hosts/host.js';
import { Repository } from '../hosts/repository.js';
import { DataScenario } from '../volume-moves/data-scenario.js';
import { type Connection, Refusal } from './clients.js';
import { contains, type State } from './database.js';
import { describeRecords } from './describe-records.js';
import { Outages } from './outages.js';
import { OwnFiles } from './own-files.js';
import { Programs, sourceIn, type Write } from './programs.js';
import { describeState, RecoverableData, type StoredState } from './recoverable-data.js';
import { hour_ms, type Removal, Removals, week_ms } from './removals.js';

/** Undefined for a secret, and for a container's own files. */
export const writeIn = ({ state }: StoredState): Write | undefined => ('task' in state ? (state as Write) : undefined);

/** Whether it lies in a volume or directory with one of these names, and not in a copy. */
export const isInVolume = (stored: StoredState, names: readonly string[]): boolean =>
  Boolean(stored.host && !stored.copyID) &&
  (names.includes(stored.volume) || names.includes(writeIn(stored)?.volume ?? ''));

/**
 * A cluster under one invariant: whatever was written is in use, in the trash or in a backup, until seven days after somebody asked for its removal.
 * A named volume or directory that a service has left counts as in use while the cluster lists it.
 */
export abstract class WatchedCluster extends DataScenario {
  protected readonly repository = new Repository('s3:https://store.example/backups', 'secret');
  protected readonly data = new RecoverableData(this.cluster, this.repository, this.now);
  protected readonly programs: Programs = new Programs(this.cluster, {
    tell: (what) => this.tell(what),
    onWrite: (stored, container) => {
      this.removals.recordWrite(stored);
      if (this.#writesOwnFiles) this.ownFiles.write(container);
    },
    isGivenUp: (write) =>
      this.removals.isGivenUp(write) || this.#left.has(`${write.task.ServiceName} ${sourceIn(write.task.Spec)}`),
  });
  protected readonly removals = new Removals(this.data, this.programs.tasks, this.now);
  protected readonly ownFiles: OwnFiles = new OwnFiles(this.cluster.hosts, this.programs.tasks, this.now);
  protected readonly outages = new Outages(this.cluster, (what) => this.tell(what));
  protected readonly counts: Record<string, number> = {};
  protected readonly diary: string[] = [];
  /** The manager that the clients talk to. */
  protected gateway: Host | undefined;
  protected readonly connection: Connection = {
    request: (method, path, body, headers) =>
      this.complete(callApi(this.world, this.gateway!, method, path, body, headers), 60_000).catch((error) => {
        throw error instanceof ShoalError ? new Refusal(error.message) : error;
      }),
    shoal: async (line, fileText = '', token) => {
      const { code, output } = await new SimulatedCommand(this.world, this.gateway!, fileText, token).run(
        line.split(' '),
      );
      if (code !== 0) throw new Refusal(output);
      return output;
    },
  };
  /** The refusal whose losses the current request accepts. */
  protected acceptedRefusal = '';
  readonly #writesOwnFiles = this.world.oneIn(2);
  /** In use or in the trash. */
  #storedSecrets: StoredState[] = [];
  readonly #secrets = new Map<string, State>();
  /** By service and source: whether the owner has agreed that the service leaves that data. */
  readonly #left = new Set<string>();
  /** By the ID of a restore: the data that it brings back. */
  readonly #restores = new Map<string, Write[]>();
  /** The entries of the trash that the owner has asked to restore. If that fails, they need not expire. */
  readonly #wanted = new Set<string>();

  constructor(world: World, managers: number) {
    super(world, { managers, workers: managers === 1 ? 2 : 1 });
    for (const host of this.cluster.hosts) host.volumes.repository = this.repository;
    this.data.others = () => [...this.#storedSecrets, ...this.ownFiles.all()];
    this.data.discard(({ state }) => this.ownFiles.mayGo(state));
    this.cluster.onCommit = (commit, view) => this.#committed(commit, view);
  }

  /** A week passes after the owner's last action. */
  protected async underInvariant(act: () => Promise<void>): Promise<void> {
    try {
      await act();
      await this.#passWeek();
    } catch (error) {
      if (error instanceof Error)
        error.message += `\n${[...this.diary, ...describeRecords(this.cluster.checks.latest())].join('\n')}`;
      throw error;
    }
  }

  protected override tell(what: string): void {
    this.diary.push(`${(this.world.now_ms / 1000).toFixed(1)} s: ${what}`);
    super.tell(what);
  }

  protected count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  protected async until(what: string, holds: () => boolean): Promise<void> {
    await this.pass(180_000, holds);
    assert.ok(holds(), `it is not true within three minutes that ${what}`);
  }

  #committed({ changes, origin }: Commit, view: View): void {
    for (const { kind, id, before, after } of changes) {
      if (kind === 'Task' && after) this.programs.tasks.set(id, after as Task);
      if (kind === 'VolumeChange' && after) this.#followRestore(view, after as VolumeChange, before as VolumeChange);
      if (kind === 'Service') this.#followService(before as Service, after as Service, origin === 'api');
      if (kind === 'Secret' && origin === 'api') this.#followSecret((after ?? before) as Secret, after !== undefined);
    }
    const secrets = [...view.list('Secret'), ...Array.from(view.list('TrashedObject'), ({ Secret }) => Secret ?? [])];
    this.#storedSecrets = secrets.flat().map(({ ID, Spec }) => ({ state: this.#secrets.get(ID)!, volume: Spec!.Name }));
    // The rule for all simulations knows no trash.
    for (const { Volume, NodeID } of view.list('VolumeLocation'))
      if (!NodeID) this.cluster.checks.volumes.giveUp(Volume);
    this.data.check();
  }

  #followSecret({ ID, Spec }: Secret, exists: boolean): void {
    const secret = this.#secrets.getOrInsert(ID, { database: Spec!.Name, writes: 1, parent: undefined });
    if (exists) this.removals.restore(secret);
    else this.removals.ask({ matches: ({ state }) => state === secret });
  }

  /** Anonymous volumes are removed with their service or their mount. Other data only leaves use, and stays. */
  #followService(before: Service | undefined, after: Service | undefined, isAsked: boolean): void {
    const { Name } = (after ?? before)!.Spec!;
    const to = after && sourceIn(after.Spec!.TaskTemplate);
    const isAnonymous = (stored: StoredState) => {
      const { task } = writeIn(stored) ?? {};
      return !stored.copyID && task?.ServiceName === Name && sourceIn(task.Spec) === '';
    };
    this.#left.delete(`${Name} ${to}`);
    if (!isAsked) return;
    // Only tasks of the same spec get the anonymous volumes of a global service.
    const isGlobal = Boolean((after ?? before)!.Spec!.Mode?.Global);
    if (after === undefined || (isGlobal && this.acceptedRefusal.includes(Name)))
      this.removals.ask({ matches: isAnonymous, awaitsService: !isGlobal });
    if (after === undefined) return;
    if (before !== undefined && !this.acceptedRefusal.includes(Name)) return;
    const tasks = [...this.programs.tasks.values()].filter(({ ServiceName }) => ServiceName === Name);
    for (const { Spec } of tasks) if (sourceIn(Spec) !== to) this.#left.add(`${Name} ${sourceIn(Spec)}`);
    if (to !== '') this.removals.ask({ matches: isAnonymous, covers: () => this.#left.has(`${Name} `) });
  }

  /** Whoever restores a volume asks for the removal of the one that it replaces. */
  #followRestore(view: View, change: VolumeChange, before: VolumeChange | undefined): void {
    const { ID, Kind, CopyID, FromNodeID, ToNodeID, Phase } = change;
    if (Kind === 'move') return;
    const restored = this.#restores.getOrInsertComputed(ID, () =>
      this.data.all().flatMap((one) => (one.copyID === CopyID ? (one.state as Write) : [])),
    );
    this.#wanted.add(CopyID);
    const earlier = new Set<string>();
    if (before === undefined)
      this.removals.ask({
        matches: (one) => isInVolume(one, volumeNamesOf(change)) && [FromNodeID, ToNodeID].includes(one.host!.nodeID),
        covers: (write) => {
          if (this.#restores.has(ID)) earlier.add(write.task.ID);
          return earlier.has(write.task.ID) || write.task.CreatedIndex < change.Version!.Index;
        },
      });
    if (isUnderWay(change)) return;
    this.#restores.delete(ID);
    this.tell(`the restore of ${volumeNamesOf(change)} is ${Phase} ${change.Error}`);
    if (Phase !== 'done' || before?.Phase === 'done') return;
    this.count('restoredVolumes');
    for (const write of restored) {
      this.removals.restore(write);
      this.programs.returnTo(write);
      // Like any anonymous volume without a service, it waits seven days for one.
      if (sourceIn(write.task.Spec) === '' && !view.byName('Service', write.task.ServiceName))
        this.removals.ask({ matches: ({ state }) => state === write, awaitsService: true });
    }
  }

  /** Whether it is the data of an entry of the trash, which may be a volume that is still in place. */
  protected contentsOf({ ID, Name, Contents = [] }: TrashEntry): Removal['matches'] {
    const copy = this.view.get('VolumeCopy', ID);
    if (copy === undefined)
      return ({ host, snapshot, volume }) => !host && !snapshot && [Name, ...Contents].includes(volume);
    const names = copy.IsInPlace ? copy.Volumes.map(({ Name, Alias }) => Alias?.Volume || Name) : [];
    return (one) => one.host?.nodeID === copy.NodeID && (one.copyID === ID || isInVolume(one, names));
  }

  protected async listTrash(): Promise<TrashEntry[]> {
    return ((await this.call('GET', '/shoal/trash')) as { Entries?: TrashEntry[] }).Entries ?? [];
  }

  /** The leader's timers notice a jump of the clock within 30 s. */
  protected async skip(time_ms: number): Promise<void> {
    this.data.check();
    this.tell(`${time_ms / hour_ms} hours pass`);
    this.world.skipped_ms += time_ms;
    this.data.check();
    await this.pass(35_000);
  }

  /** With all nodes back: the trash keeps what it has until the last hour, and has freed the space two hours later. */
  async #passWeek(): Promise<void> {
    await this.#recover();
    const earlier = new Set((await this.#checkListed()).map(({ ID }) => ID));
    await this.skip(week_ms - hour_ms);
    const entries = (await this.#checkListed()).filter(({ ID }) => earlier.has(ID));
    const due = entries.flatMap((entry) => {
      const contents = this.data.all().filter(this.contentsOf(entry));
      const isAsked = contents.length > 0 && contents.every(({ state }) => this.removals.isRemoved(state));
      return entry.ExpiresAt || (isAsked && !this.#wanted.has(entry.ID)) ? { entry, contents } : [];
    });
    await this.skip(2 * hour_ms);
    await this.#recover();
    const [left, all] = [await this.#checkListed(), this.data.all()];
    for (const { entry, contents } of due) {
      const what = `the ${entry.Kind} ${entry.Name} (${entry.ID}) is left after seven days`;
      assert.ok(!left.some(({ ID }) => ID === entry.ID), `${what}, in the trash`);
      const stays = all.find((one) => contents.some((was) => describeState(was) === describeState(one)));
      assert.ok(!stays, `${what}: ${stays && describeState(stays)}`);
      this.count('expiredEntries');
    }
    for (const { name, engine } of this.cluster.hosts)
      for (const { Name, Labels } of engine.volumes.all.values())
        assert.ok(!Labels[copyLabel] || this.view.get('VolumeCopy', Labels[copyLabel]), `${name} still has ${Name}`);
  }

  async #recover(): Promise<void> {
    this.outages.endAll();
    await this.pass(8_000);
    const isCalm = (view: View) =>
      [...view.list('Node')].every(({ Status }) => Status?.State === 'ready') &&
      ![...view.list('VolumeChange')].some(isUnderWay) &&
      ![...view.list('VolumeCopy')].some((one) => one.IsDiscarded || (one.IsInPlace && !one.Retired?.IsHeld));
    await this.until('the nodes have done their work', () => Boolean(this.cluster.leader && isCalm(this.view)));
    const runs = ({ ID, Spec }: Service) =>
      [...this.view.tasksOfService(ID)].filter(({ Status }) => Status?.State === 'running').length >=
      (Spec!.Mode!.Replicated?.Replicas ?? 1);
    await this.until('all services run', () => [...this.view.list('Service')].every(runs));
  }

  /** Data that no command shows is as good as lost. Resolves with the entries of the trash. */
  async #checkListed(): Promise<TrashEntry[]> {
    const entries = await this.listTrash();
    const inTrash = entries.map((entry) => this.contentsOf(entry));
    const { Volumes = [] } = (await this.call('GET', '/shoal/volumes')) as VolumeList;
    const isListed = (one: StoredState) =>
      inTrash.some((has) => has(one)) ||
      this.ownFiles.isInUse(one) ||
      (one.host === undefined
        ? Boolean(one.snapshot || this.view.byName('Secret', one.volume))
        : !one.copyID &&
          (isDirectoryName(one.volume) ||
            Volumes.some(
              ({ NodeID, Name, Alias }) => NodeID === one.host!.nodeID && one.volume === (Alias?.Volume || Name),
            )));
    const all = this.data.all();
    const listed = all.filter(isListed);
    for (const one of all)
      assert.ok(
        listed.some(({ state }) => contains(state, one.state)) ||
          this.removals.isDue(one.state) ||
          this.ownFiles.mayGo(one.state),
        `${describeState(one)} (${one.volume}) is neither in use, nor in the trash, nor in a backup`,
      );
    return entries;
  }
}
