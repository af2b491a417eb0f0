import assert from 'node:assert/strict';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import { type Content, volumeNamesOf } from '../hosts/volume-disk.js';

/**
 * Every container is a database that confirms writes to its volumes at the worst moments: as it starts, right after a pass has read, and as it ends.
 * It must always find all writes that were confirmed, and no other container of its replica, or on another host, may run on them.
 */
export class Databases {
  starts = 0;
  /** The number of confirmed writes, by database. */
  private readonly confirmed = new Map<string, number>();
  /** The database that a replica has in a volume, by `VOLUME SERVICE.SLOT`. */
  private readonly ofReplicas = new Map<string, string>();
  /** Replicas whose owner has given their data up, and which may start once with an empty volume. */
  private readonly givenUp = new Set<string>();

  constructor(private readonly cluster: Cluster) {
    for (const host of cluster.hosts) {
      host.engine.volumes.onStart = (container) => this.guarded(() => this.started(host, container));
      host.volumes.onChance = (name) => {
        const [user] = host.volumes.writersOf(name);
        if (user !== undefined) this.guarded(() => this.write(host, name, user));
      };
    }
  }

  isCurrent(content: Content | undefined): boolean {
    return content !== undefined && content.writes === this.confirmed.get(content.database);
  }

  giveUp(volume: string): void {
    this.cluster.checks.volumes.giveUp(volume);
    for (const key of this.ofReplicas.keys()) if (key.startsWith(`${volume} `)) this.givenUp.add(key);
  }

  private started(host: Host, container: SimulatedContainer): void {
    for (const name of volumeNamesOf(container)) {
      this.starts++;
      const key = `${name} ${replicaOf(container)}`;
      const where = `${container.name} starts on ${host.name}, where ${name}`;
      if (host.volumes.read(name) === undefined) {
        assert.ok(!this.ofReplicas.has(key) || this.givenUp.delete(key), `${where} is empty`);
        const database = `${name}#${this.confirmed.size + 1}`;
        this.confirmed.set(database, 0);
        this.ofReplicas.set(key, database);
        host.volumes.write(name, { database, writes: 0 });
      }
      const { database } = host.volumes.read(name)!;
      const expected = this.givenUp.has(key) ? database : (this.ofReplicas.get(key) ?? database);
      assert.equal(database, expected, `${where} has the database ${database} instead of ${expected}`);
      this.ofReplicas.set(key, database);
      for (const other of this.cluster.hosts) {
        if (other.volumes.read(name)?.database !== database) continue;
        const rival = other.volumes
          .usersOf([name])
          .filter((one) => one.phase === 'running' && one !== container)
          .find((one) => other !== host || replicaOf(one) === replicaOf(container));
        assert.ok(rival === undefined, `${where} is in use by ${rival?.name} on ${other.name}`);
      }
      this.write(host, name, container);
      container.waiting.push(() => this.guarded(() => this.write(host, name, container)));
    }
  }

  private write(host: Host, name: string, writer: SimulatedContainer): void {
    const content = host.volumes.read(name);
    assert.ok(this.isCurrent(content), `${writer.name} on ${host.name} misses confirmed writes in ${name}`);
    const { database, writes } = content!;
    host.volumes.write(name, { database, writes: writes + 1 });
    this.confirmed.set(database, writes + 1);
  }

  private guarded(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.cluster.failed(error);
    }
  }
}

function replicaOf({ name }: SimulatedContainer): string {
  return name.slice(0, name.lastIndexOf('.'));
}
