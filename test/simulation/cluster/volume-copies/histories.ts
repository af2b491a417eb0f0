import assert from 'node:assert/strict';
import type { VolumeChange } from '../../../../src/model/types.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import { type Content, volumeNamesOf } from '../hosts/volume-disk.js';

const write_ms = 250;

/** A confirmed write, and the state after it. */
export interface Write extends Content {
  readonly previous: Write | undefined;
  /** By the world's clock. */
  readonly at_ms: number;
}

/** What one volume has been, as long as no other data has taken its place. */
export interface History {
  readonly name: string;
  home: Host;
  last: Write | undefined;
  /** A task has written to it. */
  isUsed: boolean;
  /** Its replicas have gone on with other data. */
  end?: { change: VolumeChange; successor: History; base: Write | undefined };
  /** Its owner does without it. */
  isGivenUp?: boolean;
}

/** The first of the writes up to `last` that the state lacks. */
export function firstMissing(last: Write | undefined, state: Content | undefined): Write | undefined {
  let [own, other, missing] = [last, state as Write | undefined, undefined as Write | undefined];
  while (own !== undefined && own !== other) {
    if (other !== undefined && other.writes >= own.writes) other = other.previous;
    else [missing, own] = [own, own.previous];
  }
  return missing;
}

/**
 * Every container is a database that confirms writes all the time, and at the worst moments. It must start with all that was confirmed to its replica,
 * or with exactly what a promotion or restore has put in its place.
 */
export class Histories {
  readonly all: History[] = [];
  starts = 0;
  /** After each write. What it throws ends the simulation. */
  onWrite: (history: History, writer: SimulatedContainer) => void = () => {};
  /** By `VOLUME SERVICE.SLOT`. */
  private readonly ofReplicas = new Map<string, History>();
  private readonly ofContainers = new WeakMap<SimulatedContainer, Map<string, History>>();

  constructor(private readonly cluster: Cluster) {
    for (const host of cluster.hosts) {
      host.engine.volumes.onStart = (container) => this.guarded(() => this.started(host, container));
      host.volumes.onChance = (name) => {
        for (const writer of host.volumes.writersOf(name)) this.write(host, writer);
      };
    }
    this.writeOften();
  }

  /** Those that replicas go on with. */
  current(name: string): History[] {
    return this.all.filter((one) => one.name === name && one.end === undefined && !one.isGivenUp);
  }

  latestOn(host: Host | undefined, name: string): History | undefined {
    return this.all.findLast((one) => one.name === name && one.home === host);
  }

  /** Its replicas may start with an empty volume. */
  giveUp(history: History): void {
    history.isGivenUp = true;
    this.cluster.checks.volumes.giveUp(history.name);
  }

  /** The change is done. `from`: undefined if no node had the volumes. */
  follow(change: VolumeChange, from: Host | undefined, to: Host): void {
    for (const { Name: name } of change.Volumes) {
      const current = this.current(name);
      const former = current.find(({ home }) => home === from) ?? (from === undefined ? current[0] : undefined);
      if (change.Kind === 'move') {
        if (former !== undefined) former.home = to;
        continue;
      }
      const base = to.volumes.read(name) as Write | undefined;
      const successor: History = { name, home: to, last: base, isUsed: false };
      this.all.push(successor);
      if (former !== undefined) former.end = { change, successor, base };
      for (const [key, history] of this.ofReplicas) if (history === former) this.ofReplicas.set(key, successor);
    }
  }

  private started(host: Host, container: SimulatedContainer): void {
    this.starts++;
    // A node without a manager cannot know of a promotion. A container that it restarts continues with its own data, as if it had not crashed.
    const beforeRestart = host.process?.worker?.hasSession === false ? this.ofContainers.get(container) : undefined;
    const own =
      beforeRestart ?? new Map(volumeNamesOf(container).map((name) => [name, this.historyOf(host, container, name)]));
    for (const [name, { home, last }] of own) {
      const where = `${container.name} starts on ${host.name}, where ${name}`;
      const found = host.volumes.read(name);
      assert.ok(found !== undefined || last === undefined, `${where} is empty`);
      assert.ok(!found?.isTorn, `${where} is torn`);
      assert.ok(home === host, `${where} is outdated: it belongs on ${home.name}`);
      assert.ok(found === last, `${where} has ${describe(found)} instead of ${describe(last)}`);
    }
    this.ofContainers.set(container, own);
    this.write(host, container);
    container.waiting.push(() => {
      // A paused container goes on when it is told to stop.
      if (container.endedBy === 'request' || !host.volumes.isFrozen(container)) this.write(host, container);
    });
  }

  /** A replica that is new shares the data of another service, or has its own beside that of its siblings. */
  private historyOf(host: Host, container: SimulatedContainer, name: string): History {
    const replica = container.name.slice(0, container.name.lastIndexOf('.'));
    const key = `${name} ${replica}`;
    const known = this.ofReplicas.get(key);
    if (known !== undefined && !known.isGivenUp) return known;
    const current = this.current(name);
    const service = key.slice(0, key.lastIndexOf('.') + 1);
    const hasSiblings = [...this.ofReplicas.keys()].some((other) => other !== key && other.startsWith(service));
    let history = current.find(({ home }) => home === host) ?? (hasSiblings ? undefined : current[0]);
    if (history === undefined) {
      history = { name, home: host, last: undefined, isUsed: false };
      this.all.push(history);
    }
    this.ofReplicas.set(key, history);
    return history;
  }

  private writeOften(): void {
    for (const host of this.cluster.hosts)
      for (const container of host.engine.running()) if (!host.volumes.isFrozen(container)) this.write(host, container);
    this.cluster.world.after(write_ms, () => this.writeOften());
  }

  private write(host: Host, writer: SimulatedContainer): void {
    this.guarded(() => {
      for (const [name, history] of this.ofContainers.get(writer) ?? []) {
        const previous = history.last;
        assert.ok(host.volumes.read(name) === previous, `${name} has changed under ${writer.name} on ${host.name}`);
        const database = previous?.database ?? `${name}#${this.all.indexOf(history) + 1}`;
        history.last = { database, writes: (previous?.writes ?? 0) + 1, previous, at_ms: this.cluster.world.now_ms };
        history.isUsed = true;
        host.volumes.write(name, history.last);
        this.onWrite(history, writer);
      }
    });
  }

  private guarded(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.cluster.failed(error);
    }
  }
}

export function describe(content: Content | undefined): string {
  return content === undefined ? 'nothing' : `${content.writes} writes to ${content.database}`;
}
