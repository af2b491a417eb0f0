import assert from 'node:assert/strict';
import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import type { Content } from '../hosts/volume-disk.js';

/** A state of the database. `writes` numbers all states; `database` changes with each empty start. */
export interface State extends Content {
  /** The state that it has all data of. None after an empty start or a mistake. */
  readonly parent: State | undefined;
}

export function contains(state: State | undefined, earlier: State): boolean {
  while (state !== undefined && state.writes > earlier.writes) state = state.parent;
  return state === earlier;
}

export const nameOf = (state: State | undefined) => (state ? `write ${state.writes} of ${state.database}` : 'no data');

/** The owner's only service. Each task must find what the one before it has written, unless the owner has asked for something else. */
export class Database {
  /** The last state that a task has written, and where. */
  newest: State | undefined;
  home: Host | undefined;
  /** What else the next task may find. */
  private alternatives: { isAllowed(found: State | undefined): boolean; isPending(): boolean }[] = [];
  private writes = 0;

  constructor(
    private readonly cluster: Cluster,
    private readonly volume: string,
    private readonly isRecoverable: () => boolean,
  ) {
    for (const host of cluster.hosts) {
      host.engine.volumes.onStart = () => {
        try {
          this.start(host);
        } catch (error) {
          cluster.failed(error);
        }
      };
      host.volumes.onChance = () => this.write();
    }
  }

  get isServing(): boolean {
    return (this.home?.volumes.writersOf(this.volume).length ?? 0) > 0;
  }

  /** `isPending`: whether the data is yet to come. A task that is starting when it is asked for still gets the former data. */
  allowStart(isAllowed: (found: State | undefined) => boolean, isPending = () => false): void {
    this.alternatives.push({ isAllowed, isPending });
  }

  write(changed: Partial<State> = {}): void {
    if (this.isServing) this.store({ ...this.newest!, parent: this.newest, ...changed });
  }

  private start(host: Host): void {
    const found = host.volumes.read(this.volume) as State | undefined;
    const isExpected = found === this.newest || (found === undefined && !this.isRecoverable());
    assert.ok(
      isExpected || this.alternatives.some(({ isAllowed }) => isAllowed(found)),
      `a task starts on ${host.name} with ${nameOf(found)} instead of ${nameOf(this.newest)}`,
    );
    this.cluster.trace.add(`a task starts on ${host.name} with ${nameOf(found)}`);
    this.alternatives = this.alternatives.filter(
      ({ isAllowed, isPending }) => isPending() && (isExpected || !isAllowed(found)),
    );
    this.home = host;
    this.store({ database: `database ${this.writes + 1}`, ...found, parent: found });
  }

  private store(state: Omit<State, 'writes'>): void {
    this.newest = { ...state, writes: ++this.writes };
    this.home!.volumes.write(this.volume, this.newest);
  }
}
