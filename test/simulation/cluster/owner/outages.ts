import type { Cluster } from '../cluster.js';
import type { Host } from '../hosts/host.js';
import { engineOf } from '../invariants/cluster-invariants.js';

/** Crashes of daemons, engines and machines, and partitions. No disk is lost, and at most one manager is away. */
export class Outages {
  readonly #cluster: Cluster;
  readonly #tell: (what: string) => void;
  /** What ends each. */
  readonly #ends = new Map<Host, () => void>();
  readonly #deadEngines = new Set<Host>();

  constructor(cluster: Cluster, tell: (what: string) => void) {
    this.#cluster = cluster;
    this.#tell = tell;
  }

  has(host: Host): boolean {
    return this.#ends.has(host);
  }

  /** Otherwise nobody can prune it. */
  isEngineUp(host: Host): boolean {
    return this.#cluster.links.isOn(host.name) && !this.#deadEngines.has(host);
  }

  /** A worker may stay away until `endAll`. */
  begin(host: Host): void {
    const { world, managers } = this.#cluster;
    if (this.has(host) || (host.raftID > 0 && managers.some((one) => this.has(one)))) return;
    const [name, [begin, end]] = world.pick(Object.entries(this.#kindsFor(host)))!;
    this.#tell(`${name} of ${host.name}`);
    begin();
    const finish = () => {
      this.#tell(`${host.name} is back`);
      this.#ends.delete(host);
      cancel();
      end();
    };
    const isLasting = host.raftID === 0 && world.oneIn(3);
    const cancel = isLasting ? () => {} : world.after(world.between(100, world.pick([3_000, 25_000])!), finish);
    this.#ends.set(host, finish);
  }

  endAll(): void {
    for (const end of this.#ends.values()) end();
  }

  #kindsFor(host: Host): Record<string, [begin: () => void, end: () => void]> {
    const cluster = this.#cluster;
    const crashEngine = () => {
      cluster.links.trouble(engineOf(host));
      this.#deadEngines.add(host);
      host.engine.crash('killed');
    };
    const restartEngine = () => {
      cluster.links.trouble(engineOf(host));
      this.#deadEngines.delete(host);
      host.engine.restart();
    };
    const isolate = () => {
      for (const other of cluster.hosts.filter((one) => one !== host)) {
        cluster.cut(host, other);
        cluster.cut(other, host);
      }
    };
    return {
      'daemon crash': [() => host.kill(), () => host.start()],
      'power cut': [() => host.powerOff(), () => host.powerOn()],
      'engine crash': [crashEngine, restartEngine],
      partition: [isolate, () => cluster.heal()],
    };
  }
}
