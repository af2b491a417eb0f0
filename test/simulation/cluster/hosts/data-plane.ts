import type { Route } from '../../../../src/model/types.js';
import type { DataPlane } from '../../../../src/network/data-plane.js';
import type { World } from '../../world.js';

const takeOver_ms_max = 1_500;

/** A data plane without sockets: what it routes to, and which connections to tasks out of rotation are still open. */
export class SimulatedDataPlane implements DataPlane {
  routes: readonly Route[] = [];
  private readonly busy = new Set<string>();
  private readonly listeners = new Set<() => void>();
  /** The longest that a change of routes takes. */
  static readonly apply_ms_max = 20;

  constructor(
    private readonly world: World,
    private readonly alive: () => boolean,
    /** What a former daemon left in the kernel. A daemon that starts takes a while to replace it. */
    private inherited?: readonly Route[],
  ) {
    this.routes = inherited ?? [];
  }

  /** Whether a new connection may go to the task. */
  routesTo(taskID: string): boolean {
    return this.alive() && this.routes.some(({ Endpoints }) => Endpoints.some(({ TaskID }) => TaskID === taskID));
  }

  async apply(routes: readonly Route[]): Promise<{ failed: readonly { routeID: string; reason: string }[] }> {
    const { world } = this;
    await world.sleep(world.random.below(this.inherited ? takeOver_ms_max : SimulatedDataPlane.apply_ms_max / 2));
    if (!this.alive()) return { failed: [] };
    this.inherited = undefined;
    const before = this.routes;
    this.routes = routes;
    for (const { Endpoints } of before) for (const { TaskID } of Endpoints) this.left(TaskID);
    await world.sleep(world.random.below(SimulatedDataPlane.apply_ms_max / 2));
    return { failed: [] };
  }

  /** Some connections go on for a while when their task has left rotation. */
  private left(taskID: string): void {
    if (this.routesTo(taskID) || !this.world.oneIn(3)) return;
    this.busy.add(taskID);
    this.world.after(this.world.random.below(this.world.oneIn(4) ? 20_000 : 2_000), () => {
      this.busy.delete(taskID);
      if (this.alive()) for (const call of [...this.listeners]) call();
    });
  }

  drainingTasks(): readonly string[] {
    return [...this.busy];
  }

  onDrained(call: () => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }

  async close({ isRestart } = { isRestart: false }): Promise<void> {
    if (!isRestart) this.routes = [];
    this.busy.clear();
  }
}
