import type { NodeHttp, Route } from '../../../../src/model/types.js';
import type { DesiredHttp, HttpEntrance } from '../../../../src/network/http-entrance.js';
import type { World } from '../../world.js';
import { SimulatedDataPlane } from './data-plane.js';

/** An entrance without a process: which tasks it sends requests to, and which still have some. It takes its time as a data plane does. */
export class SimulatedEntrance implements HttpEntrance {
  desired: DesiredHttp | undefined;
  state: NodeHttp | null = null;
  onStateChange = () => {};
  private readonly proxy: SimulatedDataPlane;

  constructor(
    private readonly world: World,
    private readonly alive: () => boolean,
  ) {
    this.proxy = new SimulatedDataPlane(world, alive);
  }

  get backends(): readonly Route[] {
    return this.proxy.routes;
  }

  /** Whether a new request may go to the task. */
  routesTo(taskID: string): boolean {
    return this.proxy.routesTo(taskID);
  }

  async apply(desired: DesiredHttp | undefined, backends: readonly Route[]): Promise<void> {
    if (desired === undefined && this.desired === undefined) return;
    if (this.world.oneIn(4)) await this.world.sleep(this.world.random.below(300)); // its process is busy
    await this.proxy.apply(backends);
    if (!this.alive()) return;
    this.desired = desired;
    const Role = desired?.settings.Role;
    if (Role === this.state?.Role) return;
    this.state = Role === undefined ? null : { Role, Ports: [80, 443], Problem: '', ChallengeTokens: [] };
    this.onStateChange();
  }

  drainingTasks(): readonly string[] {
    return this.proxy.drainingTasks();
  }

  onDrained(call: () => void): () => void {
    return this.proxy.onDrained(call);
  }

  takeTraffic() {
    return { tasks: [], awaited: [] }; // see SimulatedTraffic
  }

  close(options?: { isRestart: boolean }): Promise<void> {
    return this.proxy.close(options);
  }
}
