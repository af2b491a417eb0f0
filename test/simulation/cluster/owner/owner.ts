import assert from 'node:assert/strict';
import { isUnderWay } from '../../../../src/manager/volumes/changes.js';
import { splitWords } from '../../../../src/model/shell-words.js';
import type { VolumeChange, VolumeCopy } from '../../../../src/model/types.js';
import type { Commit } from '../../../../src/store/view.js';
import { type CommandResult, SimulatedCommand } from '../features/command-line.js';
import { Repository } from '../hosts/repository.js';
import { contains, Database } from './database.js';
import { MachinesScenario } from './machines.js';
import { describeState, RecoverableData, type StoredState } from './recoverable-data.js';

/** Other commands wait for the task until this one is run. */
const unblockingAdvice = /(?:to run where the data is|on the same data; once you have powered off \S+): ([^;\n]*)/;

/** Runs the owner's commands, and tells the invariants what each of them agrees to. */
export abstract class Owner extends MachinesScenario {
  protected readonly repository = new Repository('s3:https://store.example/backups', 'secret');
  protected readonly data = new RecoverableData(this.cluster, this.repository, this.now);
  protected readonly database: Database = new Database(
    this.cluster,
    this.volume,
    () => this.backupsAndCopies().length > 0,
  );
  protected readonly counts = { advice: 0, promotions: 0, restores: 0 };
  protected readonly diary: string[] = [];
  /** Of the copies that exist only for a backup, a move or a restore. */
  private readonly temporaryIDs = new Set<string | undefined>();

  protected override tell(what: string): void {
    this.diary.push(`${(this.world.now_ms / 1000).toFixed(1)} s: ${what}`);
    super.tell(what);
  }

  protected watch(): void {
    for (const host of this.cluster.hosts) host.volumes.repository = this.repository;
    this.data.discard(({ copyID }) => this.temporaryIDs.has(copyID));
    this.cluster.onCommit = (commit) => this.committed(commit);
  }

  private committed({ changes }: Commit): void {
    for (const { kind, id, before, after } of changes) {
      if (before !== undefined) continue;
      if (kind === 'VolumeCopy' && ['staged', 'incoming'].includes((after as VolumeCopy).Purpose))
        this.temporaryIDs.add(id);
      if (kind === 'VolumeChange') this.expectData(after as VolumeChange);
    }
    this.data.check();
  }

  private expectData({ ID, Kind, CopyID, Restore }: VolumeChange): void {
    if (Kind === 'move') return;
    this.counts[Restore ? 'restores' : 'promotions']++;
    const source = this.data
      .all()
      .find(({ copyID, snapshot }) => (Restore ? snapshot?.description.ID === Restore.SnapshotID : copyID === CopyID));
    if (this.incompleteFinds().includes(CopyID)) return;
    const isPending = () =>
      [...this.cluster.checks.latest()!.list('VolumeChange')].some((one) => one.ID === ID && isUnderWay(one));
    if (source === undefined && this.mayPromoteEmptyFind(CopyID)) {
      this.database.allowStart((found) => found === undefined, isPending);
      return;
    }
    assert.ok(source, `a ${Kind} begins from something that has no data`);
    this.tell(`a ${Kind} of ${describeState(source)}`);
    // A copy may get another round. A snapshot does not change, so a task that finds more has started before the restore.
    this.database.allowStart((found) => (Restore ? found === source.state : contains(found, source.state)), isPending);
  }

  /** Managers cannot tell whether a copy that they have found is complete. Its node refuses the promotion. */
  private incompleteFinds(): string[] {
    return [...this.cluster.checks.latest()!.list('VolumeCopy')]
      .filter(
        ({ ID, NodeID, MayBeNewer }) => MayBeNewer && this.hostOf(NodeID)?.volumes.copies.get(ID)?.isComplete === false,
      )
      .map(({ ID }) => ID);
  }

  /**
   * Managers cannot tell that a copy which they have found is of an empty volume. The owner may choose it over the data in use, which is then kept.
   * For lost data it will do only if there is nothing better.
   */
  private mayPromoteEmptyFind(copyID: string): boolean {
    const { home, newest } = this.database;
    if (!this.cluster.checks.latest()!.get('VolumeCopy', copyID)?.MayBeNewer) return false;
    const isInUse =
      this.isOn(home!) && this.view.get('Node', home!.nodeID) && home!.volumes.read(this.volume) === newest;
    return Boolean(isInUse) || this.backupsAndCopies().length === 0;
  }

  /** Those of the current database, in the repository and on the cluster's nodes. */
  protected backupsAndCopies(): StoredState[] {
    const isCopy = ({ host, copyID }: StoredState) =>
      copyID && !this.temporaryIDs.has(copyID) && this.view.get('Node', host!.nodeID);
    return this.data
      .all()
      .filter((one) => one.state.database === this.database.newest?.database && (one.snapshot || isCopy(one)));
  }

  /** Runs a command that may be refused. */
  protected async attempt(line: string): Promise<CommandResult> {
    const { world, cluster } = this;
    const words = splitWords(line).slice(1);
    this.tell(`$ ${line}`);
    this.agreeTo(words);
    const command = new SimulatedCommand(world, cluster.leader!, this.repository.password);
    const timers = [
      world.after(120_000, () => command.interruptIfShown(unblockingAdvice)),
      world.after(180_000, () => cluster.failed(new Error(`"${line}" does not end`))),
    ];
    const result = await command.run(words);
    for (const cancel of timers) cancel();
    if (result.code !== 0 && words[0] !== 'status') this.tell(result.output.trim().split('\n').at(-1)!);
    return result;
  }

  protected async type(commands: string, mayRepeat = true): Promise<void> {
    for (const line of commands.split(' && ')) {
      const { code, output } = await this.attempt(line);
      const incomplete = this.incompleteFinds().find(
        (id) => line.includes(id) || output.includes(`the copy ${id} is not complete`),
      );
      if (code !== 0 && incomplete) return this.type(`shoal volume discard --force ${incomplete}`);
      // A crashed task has started again meanwhile. The snapshot is rightly refused, and the status says to back up again.
      const isDisturbed = output.includes('a container has run during the pause');
      // A scheduled backup has begun since the status was read, and the refusal says to wait for it.
      const isBusy = output.includes('is in progress: wait for it to finish');
      if (code !== 0 && mayRepeat && (isDisturbed || isBusy)) {
        if (isBusy) await this.awaitBackups();
        await this.type(line, false);
        continue;
      }
      // The paused update had turned on copies or backups. A rollback is rightly refused until the owner gives them up.
      if (code !== 0 && line === 'shoal service rollback db' && output.includes('this change disables'))
        return this.type('shoal service rollback --accept-data-loss db');
      // It is advised for the cluster's state, and fails too if only the volume has no good backup.
      const isGood = (id: string) => {
        const { Last, LastGood } = this.view.get('VolumeBackup', id) ?? {};
        return LastGood && Last?.ID === LastGood.ID;
      };
      if (line === 'shoal swarm backup' && isGood('_cluster-state') && !isGood('db.1')) continue;
      if (line.startsWith('shoal volume backup') && !line.includes('--accept') && output.includes('looks wrong'))
        continue;
      assert.ok(code === 0, `"${line}" fails: ${output.trim().split('\n').at(-1)}`);
    }
  }

  private async awaitBackups(): Promise<void> {
    await this.until('no backup runs', () => [...this.view.list('VolumeBackup')].every(({ Run }) => Run === null));
  }

  private agreeTo(words: readonly string[]): void {
    const { data, database } = this;
    const newest = database.newest!;
    if (words.includes('--accept')) data.accept(newest);
    if (words.includes('--start-empty')) {
      this.cluster.checks.volumes.giveUp(this.volume);
      database.allowStart(() => true); // a task gets a volume that was left on its node
      data.discard(({ state, copyID }) => copyID === undefined && state.writes <= newest.writes);
    }
    // The owner only follows advice, which must never cost the last copy of the current data.
    if (words[1] === 'discard' || words[1] === 'empty')
      data.discard(({ state, copyID }) => copyID === words.at(-1) && !contains(newest, state));
  }

  /** The commands that `shoal status` prints, in its order, without those that only read. */
  protected async readAdvice(): Promise<{ commands: string[]; output: string }> {
    await this.awaitManagers();
    await this.awaitBackups();
    const { output } = await this.attempt('shoal status');
    const [, unblocking] = unblockingAdvice.exec(output) ?? [];
    if (unblocking) return { commands: [unblocking], output };
    const commands = [...output.matchAll(/^ +\$ (shoal .*)$|"(shoal (?:volume promote|service update) [^"]*)"/gm)].map(
      (found) => found[1] ?? found[2]!,
    );
    // A rollback waits until the task runs, and so for the other advice.
    const skipped = ['logs', 'ps', 'ls', 'inspect', ...(this.database.isServing ? [] : ['rollback'])];
    // A move is to be repeated only once the data on its target is removed, and this owner deletes none.
    if (/the volume (dir\.|\/)\S+ has data|still has a previous volume/.test(output)) skipped.push('move');
    // The handler that changes settings needs a CA. A simulated cluster has none.
    const isSkipped = (one: string) => skipped.includes(one.split(' ')[2]!) || one.startsWith('shoal swarm update ');
    return { commands: commands.filter((one) => !isSkipped(one)), output };
  }

  protected async follow(command: string): Promise<void> {
    this.counts.advice++;
    await this.type(command);
    if (command.includes(' --dry-run')) await this.type(command.replace(' --dry-run', ''));
  }
}
