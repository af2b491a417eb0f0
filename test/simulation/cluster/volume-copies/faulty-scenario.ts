import type { Host } from '../hosts/host.js';
import { DataScenario } from '../volume-moves/data-scenario.js';

/** The faults of hosts that copies and backups meet, and their repair. */
export abstract class FaultyScenario extends DataScenario {
  private readonly restarting = new Set<Host>();

  /** Each leaves the repair to `recover`. */
  protected readonly faults: Record<string, (host: Host) => unknown> = {
    'a power cut': (host) => host.powerOff(),
    'a dead daemon': (host) => host.kill(),
    'a restart of the daemon': (host) => {
      const away_ms = this.world.between(100, 10_000);
      this.restarting.add(host);
      host.restart(this.oneOf(['kill', 'stop'] as const), away_ms).then(
        () => this.restarting.delete(host),
        (error) => this.cluster.failed(error),
      );
    },
    'an announced restart and a cut': async (host) => {
      const stopped = host.stop({ isRestart: true }).catch((error) => this.cluster.failed(error));
      await this.pass(10_000, () => host.process === undefined);
      this.isolate(host);
      if (host.process === undefined) return;
      // A daemon that hangs stops late, perhaps after the repair that would have started it.
      this.restarting.add(host);
      void stopped.then(() => {
        this.restarting.delete(host);
        host.start();
      });
    },
    'a hanging daemon': (host) => {
      this.isolate(host);
      host.stalledUntil_ms = this.world.now_ms + this.world.between(5_000, 45_000);
    },
    'a hanging engine': (host) => host.engine.hang(),
    'a dead engine': (host) => host.engine.crash('live'),
    'a cut': (host) => this.isolate(host),
    'a cut of what it hears': (host) => this.others(host).map((other) => this.cluster.cut(other, host)),
    'a cut of what it says': (host) => this.others(host).map((other) => this.cluster.cut(host, other)),
    'a full disk': (host) => (host.volumes.isFull = true),
  };

  protected happens(what: string): void {
    this.story += `; ${what}`;
    this.tell(what);
  }

  protected others(...hosts: Host[]): Host[] {
    return this.cluster.hosts.filter((host) => !hosts.includes(host));
  }

  /** Whether a manager leads that a majority hears. */
  protected isLed(): boolean {
    const { leader, managers, links } = this.cluster;
    if (leader === undefined || leader.stalledUntil_ms > this.world.now_ms || this.restarting.has(leader)) return false;
    const isNear = ({ name, manager }: Host) =>
      manager && links.passes(leader.name, name) && links.passes(name, leader.name);
    return managers.filter((one) => isNear(one) && !this.restarting.has(one)).length >= 2;
  }

  /** A daemon that hangs or restarts goes on only when its time is over. */
  protected awaitDaemons(): Promise<void> {
    const isAwake = ({ stalledUntil_ms }: Host) => stalledUntil_ms <= this.world.now_ms;
    return this.pass(60_000, () => this.isLed() && this.restarting.size === 0 && this.cluster.hosts.every(isAwake));
  }

  protected async awaitLeader(): Promise<boolean> {
    await this.pass(15_000, () => this.isLed());
    await this.pass(300);
    return this.isLed();
  }

  protected async fault(whom: string, host: Host): Promise<void> {
    const [name, fault] = this.oneOf(Object.entries(this.faults));
    if (!this.cluster.links.isOn(host.name)) return;
    this.happens(`${name} of the ${whom} ${host.name}`);
    await fault(host);
  }

  protected repair(): void {
    this.happens('all is repaired');
    this.cluster.heal();
    for (const host of this.cluster.hosts) {
      host.volumes.isFull = false;
      host.engine.resume();
      if (
        this.cluster.checks
          .latest()
          ?.cluster()
          ?.RemovedNodes.some(({ ID }) => ID === host.nodeID)
      )
        continue;
      host.powerOn();
    }
  }
}
