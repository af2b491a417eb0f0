import type { Ground, Host } from './host.js';

/** How work with volumes takes its time for one start of a daemon. What that has asked for is carried out even if it dies meanwhile; nobody hears of that. */
export class MachineSteps {
  constructor(
    readonly ground: Ground,
    readonly host: Host,
    readonly alive: () => boolean,
  ) {}

  /** The effect comes before the answer, which a daemon that hangs hears late. */
  take<T>(effect: () => T | Promise<T>, time_ms = this.ground.world.between(5, 150)): Promise<T> {
    const { world, links } = this.ground;
    const { host, alive } = this;
    return new Promise((resolve, reject) => {
      if (!alive()) return;
      const answer = (call: () => void) =>
        world.after(Math.max(time_ms / 4, host.stalledUntil_ms - world.now_ms), () => alive() && call());
      world.after(time_ms, () => {
        if (!links.isOn(host.name)) return;
        (async () => effect())().then(
          (result) => answer(() => resolve(result)),
          (error) => answer(() => reject(error)),
        );
      });
    });
  }

  /** A step that waits while the engine hangs, and fails while it is dead. */
  inEngine<T>(effect: () => T): Promise<T> {
    return this.take(() => this.host.engine.volumes.list().then(effect));
  }
}
