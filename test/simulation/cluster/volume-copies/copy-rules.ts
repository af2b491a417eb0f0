import assert from 'node:assert/strict';
import type { VolumeChange, VolumeCopy } from '../../../../src/model/types.js';
import { isOldCopy, volumeNamesOf } from '../../../../src/model/volume/copies.js';
import type { Commit, View } from '../../../../src/store/view.js';
import { processClock } from '../../world.js';
import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import type { Repository } from '../hosts/repository.js';
import type { Content, StoredCopy } from '../hosts/volume-disk.js';
import { describe, firstMissing, type Histories, type History, type Write } from './histories.js';

export const isGoodStandby = (copy: VolumeCopy | undefined): copy is VolumeCopy =>
  copy?.Purpose === 'standby' && copy.StateAt !== '' && !copy.IsDiscarded;

/** What must hold of copies, promotions and restores, whatever happens. To be told every commit once. */
export class CopyRules {
  /** The latest state of each change, in the order of their beginning. */
  readonly changes = new Map<string, VolumeChange>();
  /** The ids of the changes that the owner has asked for. */
  readonly asked = new Set<string>();
  /** The ids of the copies that the owner has discarded. */
  readonly discarded = new Set<string>();
  /** Of volumes with `shoal.volume.failover=auto`. */
  maxLoss_ms: number | undefined;
  /** Whether the labels ask for standby copies. */
  wantsStandbys = true;
  /** By how much clocks have been set forward and back. Times are stated by them, so a state may be so much older, and a loss longer by both. */
  readonly errors = { ahead_ms: 0, behind_ms: 0 };
  readonly counts = { states: 0, promotions: 0, failovers: 0, restores: 0, failed: 0 };
  private repository: Repository | undefined;
  /** The last write before a copy was ordered to be installed. */
  private readonly lastBeforeInstalling = new Map<History, Write | undefined>();
  private readonly epoch_ms: number;
  /** Histories that have ended, while their last state must be kept. */
  private kept: History[] = [];

  constructor(
    private readonly cluster: Cluster,
    private readonly histories: Histories,
    private readonly hostOf: (nodeID: string) => Host | undefined,
  ) {
    this.epoch_ms = processClock(cluster.world, 1, () => true).now() - Math.floor(cluster.world.now_ms);
    histories.onWrite = (history, writer) => this.checkLateWrite(history, writer.name);
    for (const host of cluster.hosts) {
      host.volumes.onCommit = (id, { contents }) => {
        for (const [name, content] of contents)
          if (content?.isTorn) cluster.failed(new Error(`${host.name} has committed a torn state of ${name} to ${id}`));
      };
    }
  }

  watch(repository: Repository): void {
    this.repository = repository;
    repository.onSave = ({ description, contents }, host) => {
      try {
        for (const name of description.Volumes) {
          const history = this.histories.latestOn(host, name);
          this.checkState(`the snapshot of ${name}`, history, contents.get(name), description.Time);
        }
      } catch (error) {
        this.cluster.failed(error);
      }
    };
  }

  committed({ changes }: Commit, view: View): void {
    for (const { kind, after } of changes)
      if (kind === 'VolumeChange' && after !== undefined) this.changed(after as VolumeChange);
    for (const { kind, before, after } of changes)
      if (kind === 'VolumeCopy') this.copyChanged(before as VolumeCopy, after as VolumeCopy, view);
    this.checkKept();
  }

  contentsOf({ ID, NodeID }: Pick<VolumeCopy, 'ID' | 'NodeID'>): StoredCopy['contents'] | undefined {
    const stored = this.hostOf(NodeID)?.volumes.copies.get(ID);
    return stored?.isComplete ? stored.contents : undefined;
  }

  /** A state of the history must be whole, and have every write before `stateAt`. */
  private checkState(what: string, history: History | undefined, content: Content | undefined, stateAt: string): void {
    this.counts.states++;
    assert.ok(!content?.isTorn, `${what} is torn`);
    const missing = firstMissing(history?.last, content);
    if (missing === undefined) return;
    const early_ms = Date.parse(stateAt) - this.errors.ahead_ms - (this.epoch_ms + Math.ceil(missing.at_ms));
    assert.ok(early_ms <= 0, `${what} has ${describe(content)}, and lacks a write from ${early_ms} ms before its time`);
  }

  /** What replicas have gone on without is on its host still. With a view: the store lists it too. */
  checkKept(view?: View): void {
    this.kept = this.kept.filter(({ name, home, last }) => {
      const holders = [...home.volumes.copies].filter(([, { contents }]) => contents.get(name) === last);
      const isReused = this.histories.all.some(({ end }) => end !== undefined && end.base === last);
      if (isReused || holders.some(([id]) => this.discarded.has(id))) return false;
      assert.ok(holders.length > 0 || home.volumes.read(name) === last, `${home.name} has lost its former ${name}`);
      if (view?.get('Node', home.nodeID) === undefined) return true;
      const copies = holders.flatMap(([id]) => view.get('VolumeCopy', id) ?? []);
      const isListed = copies.some((copy) => isOldCopy(copy) && !copy.IsDiscarded);
      assert.ok(isListed, `the former ${name} on ${home.name} is not in the trash`);
      return true;
    });
  }

  private changed(change: VolumeChange): void {
    const { ID, Kind, Phase } = change;
    const was = this.changes.get(ID);
    this.changes.set(ID, change);
    if (Phase === was?.Phase) return;
    assert.ok(was?.Phase !== 'done' && was?.Phase !== 'failed', `a ${Kind} is ${Phase} after it was ${was?.Phase}`);
    const isOwn = Kind === 'promotion' && !this.asked.has(ID);
    assert.ok(!isOwn || this.maxLoss_ms !== undefined, 'the leader promotes a copy that nobody has asked for');
    const [from, to] = [this.hostOf(change.FromNodeID), this.hostOf(change.ToNodeID)];
    const formers = () => volumeNamesOf(change).flatMap((name) => this.histories.latestOn(from, name) ?? []);
    if (Phase === 'installing') for (const history of formers()) this.lastBeforeInstalling.set(history, history.last);
    if (Phase === 'failed') {
      this.counts.failed++;
      assert.notEqual(change.Error, '', `a ${Kind} has failed without a reason`);
    }
    if (Phase !== 'done') return;
    if (Kind !== 'move') this.checkInstalled(change, to!);
    this.histories.follow(change, from, to!);
    if (Kind === 'move') return;
    this.counts[isOwn ? 'failovers' : Kind === 'restore' ? 'restores' : 'promotions']++;
    for (const history of this.histories.all.filter(({ end }) => end?.change === change)) {
      if (history.last !== undefined) this.kept.push(history);
      if (this.isLossBounded(change)) this.checkLoss(history, history.last);
      else if (change.LossMilliseconds > 0) this.checkLoss(history, this.lastBeforeInstalling.get(history));
    }
  }

  private checkInstalled(change: VolumeChange, to: Host): void {
    const { Kind, Restore, StateAt } = change;
    const snapshot = this.repository?.made.find(({ description }) => description.ID === Restore?.SnapshotID);
    for (const [at, name] of volumeNamesOf(change).entries()) {
      const found = to.volumes.read(name);
      const what = `the ${Kind} has given ${name} on ${to.name} ${describe(found)}`;
      assert.ok(found !== undefined && !found.isTorn, what);
      if (Kind !== 'restore') continue;
      const saved = snapshot?.contents.get(Restore!.Sources[at]!);
      assert.ok(found === saved, `${what}, but the snapshot has ${describe(saved)}`);
      assert.ok(
        Date.parse(StateAt) <= Date.parse(snapshot!.description.Time),
        'a restore states a time after its snapshot',
      );
    }
  }

  /** Whether the stated loss must cover every write of the old tasks, however late. */
  private isLossBounded({ ID, Kind, LossMilliseconds, IsLossOpen }: VolumeChange): boolean {
    return (Kind === 'promotion' && !this.asked.has(ID)) || (LossMilliseconds > 0 && !IsLossOpen);
  }

  private checkLoss({ name, end }: History, last: Write | undefined): void {
    const { LossMilliseconds: stated_ms, ID } = end!.change;
    const lost_ms = Math.floor((last?.at_ms ?? 0) - (firstMissing(last, end!.base) ?? last ?? { at_ms: 0 }).at_ms);
    assert.ok(
      lost_ms <= stated_ms + this.errors.ahead_ms + this.errors.behind_ms,
      `the writes of ${lost_ms} ms to ${name} are lost, but ${stated_ms} ms are stated`,
    );
    const most_ms = this.asked.has(ID) ? stated_ms : this.maxLoss_ms!;
    assert.ok(stated_ms <= most_ms, `a loss of ${stated_ms} ms is stated, and ${most_ms} ms are allowed`);
  }

  /** Without a lease, the task of a node that is cut off writes on. */
  private checkLateWrite(history: History, writer: string): void {
    const { end, home } = history;
    if (end === undefined) return;
    if (this.isLossBounded(end.change)) this.checkLoss(history, history.last);
    if (this.maxLoss_ms === undefined) return;
    assert.ok(!end.successor.isUsed, `${writer} on ${home.name} confirms a write after its successor has`);
  }

  private copyChanged(before: VolumeCopy | undefined, after: VolumeCopy | undefined, view: View): void {
    if (isGoodStandby(after) && after.StateAt !== before?.StateAt) {
      const contents = this.contentsOf(after);
      assert.ok(contents !== undefined, `the standby on ${after.NodeID} has a time, and is not complete`);
      for (const name of volumeNamesOf(after)) {
        const history = this.histories.latestOn(this.hostOf(after.SourceNodeID), name);
        const what: string = `the standby of ${name} on ${after.NodeID}`;
        this.checkState(what, history, contents.get(name), after.StateAt);
        if (contents.get(name) === undefined && before?.StateAt && history?.last !== undefined)
          assert.ok(firstMissing(history.last, undefined)!.at_ms > this.startOf(before), `${what} is emptied`);
      }
    }
    const isDropped = after === undefined || after.IsDiscarded || after.Purpose === 'replaced';
    if (isGoodStandby(before) && isDropped) this.checkDropped(before, view);
  }

  private startOf({ StateAt }: VolumeCopy): number {
    return Date.parse(StateAt) - this.errors.ahead_ms - this.epoch_ms;
  }

  /** A good standby goes only if it is used, if another has its database or the one that has replaced that, or if its source is at hand and nobody wants it. */
  private checkDropped(copy: VolumeCopy, view: View): void {
    const isSourceUp = view.get('Node', copy.SourceNodeID)?.Status?.State === 'ready';
    if (
      (!this.wantsStandbys && isSourceUp) ||
      this.discarded.has(copy.ID) ||
      view.get('Node', copy.NodeID) === undefined
    )
      return;
    if ([...this.changes.values()].some(({ CopyID }) => CopyID === copy.ID)) return;
    const others = [...view.list('VolumeCopy')].filter(isGoodStandby);
    for (const [name, content] of this.contentsOf(copy) ?? []) {
      if (content === undefined) continue;
      const replaced = this.histories.all.filter(({ last }) => last?.database === content.database);
      const heirs = [content.database, ...replaced.flatMap(({ end }) => end?.base?.database ?? [])];
      const hasHeir = others.some((other) => heirs.includes(this.contentsOf(other)?.get(name)?.database ?? ''));
      assert.ok(hasHeir, `the last good standby of ${name}, on ${copy.NodeID}, is discarded`);
    }
  }
}
