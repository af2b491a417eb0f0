import assert from 'node:assert/strict';
import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import type { Repository, StoredSnapshot } from '../hosts/repository.js';
import { contains, nameOf, type State } from './database.js';

/** A state of the database, and where it is: in a host's volume, in a copy there, in a snapshot, or else in a container or the cluster's state. */
export interface StoredState {
  state: State;
  volume: string;
  host?: Host;
  copyID?: string;
  snapshot?: StoredSnapshot;
}

export const describeState = ({ state, host, copyID, snapshot }: StoredState) =>
  `${nameOf(state)} in ${snapshot ? `snapshot ${snapshot.description.ID.slice(0, 8)}` : `${copyID ?? 'use'} on ${host?.name ?? 'the managers'}`}`;

/**
 * Whatever was written stays until its removal is due: no state goes unless another one has all its data, or the owner has discarded it.
 * It goes by disks and repository, not by what managers believe.
 */
export class RecoverableData {
  keepWithin_ms = 48 * 3_600_000;
  /** What lies outside volumes. */
  others: () => StoredState[] = () => [];
  private before: StoredState[] = [];
  private readonly discarded: ((stored: StoredState) => boolean)[] = [];
  private readonly accepted: State[] = [];

  constructor(
    private readonly cluster: Cluster,
    private readonly repository: Repository,
    private readonly now: () => number,
  ) {}

  all(): StoredState[] {
    const statesIn = (contents: StoredSnapshot['contents'], place: Partial<StoredState>) =>
      [...contents].flatMap(([volume, state]) => (state ? { ...place, volume, state: state as State } : []));
    const onHosts = this.cluster.hosts.flatMap((host) => [
      ...statesIn(host.volumes.all(), { host }),
      ...[...host.volumes.copies].flatMap(([copyID, { contents }]) => statesIn(contents, { host, copyID })),
    ]);
    const saved = this.repository.snapshots.flatMap((snapshot) => statesIn(snapshot.contents, { snapshot }));
    return [...onHosts, ...saved, ...this.others()];
  }

  /** The owner agrees that these go, now or later. */
  discard(matches: (stored: StoredState) => boolean): void {
    this.discarded.push(matches);
  }

  /** The owner says that the data is as it should be, although it has shrunk. */
  accept(state: State): void {
    this.accepted.push(state);
  }

  /** What goes by this action is not Shoal's fault. */
  destroy(action: () => void): void {
    this.check();
    action();
    this.before = this.all();
  }

  /** `isAtHand`: which places count as a substitute for one that has gone since the last check. */
  check(isAtHand = (_stored: StoredState) => true): void {
    const all = this.all();
    for (const one of this.before.filter(isAtHand)) {
      const substitutes = all.filter((other) => isAtHand(other) && (other.snapshot || !one.snapshot));
      if (substitutes.some(({ state }) => contains(state, one.state))) continue;
      const mayGo = one.snapshot ? this.hasExpired(one) : this.discarded.some((matches) => matches(one));
      assert.ok(mayGo, `${describeState(one)} is lost; left: ${all.map(describeState).join(', ')}`);
    }
    this.before = all;
  }

  /** A later snapshot of its database that does not look wrong is older than the period in which all stay. */
  private hasExpired({ state, volume, snapshot }: StoredState): boolean {
    const { made } = this.repository;
    const mayShrink = state.isShrunk || this.accepted.some((one) => one.isShrunk && one.database === state.database);
    return made.slice(made.indexOf(snapshot!) + 1).some((later) => {
      const { database, isShrunk } = later.contents.get(volume) ?? {};
      const isOld = Date.parse(later.description.Time) <= this.now() - this.keepWithin_ms;
      return isOld && database === state.database && (!isShrunk || mayShrink);
    });
  }
}
