import type { Guard, Watchdog } from '../../../../src/features/leases/watchdog/watchdog.js';
import type { World } from '../../world.js';
import type { WatchedEngine } from './engine.js';

const permitOf = (taskID: string) => `/run/shoal/leases/${taskID}.permit`;

/** The watchdog of one machine, which outlives its daemon. */
export class SimulatedWatchdog implements Watchdog {
  /** Containers that it has killed at their deadlines. */
  kills = 0;
  /** It kills so much after a deadline. */
  lateness_ms = 200;
  /** By the task in a permit's path: the task whose deadline removes it. */
  private readonly permits = new Map<string, string>();
  private readonly guards = new Map<string, Guard & { cancel(): void }>();

  constructor(
    private readonly world: World,
    private readonly host: { readonly engine: WatchedEngine; readonly rate: number },
  ) {}

  now_ms(): number {
    return this.world.now_ms * this.host.rate;
  }

  permit(taskID: string, creatorID = taskID): string {
    this.permits.set(creatorID, taskID);
    this.host.engine.removedPaths.delete(permitOf(creatorID));
    return permitOf(taskID);
  }

  reaches(): boolean {
    return true;
  }

  start(): Promise<void> {
    return Promise.resolve();
  }

  keepRunning(): void {}

  guard(taskID: string, guard: Guard): void {
    this.guards.get(taskID)?.cancel();
    const cancel = this.world.after((guard.deadline_ms - this.now_ms()) / this.host.rate + this.lateness_ms, () => {
      if (this.kill(taskID, guard.containerID)) this.kills++;
    });
    this.guards.set(taskID, { ...guard, cancel });
  }

  guardOf(taskID: string): Guard | undefined {
    return this.guards.get(taskID);
  }

  end(taskID: string, containerID: string): boolean {
    if (this.kill(taskID, containerID)) return false;
    this.guards.get(taskID)?.cancel();
    this.guards.delete(taskID);
    return true;
  }

  reboot(): void {
    for (const [taskID, { containerID }] of this.guards) this.end(taskID, containerID);
    for (const taskID of this.permits.keys()) this.host.engine.removedPaths.add(permitOf(taskID));
    this.permits.clear();
  }

  private kill(taskID: string, containerID: string): boolean {
    const { engine } = this.host;
    for (const [creatorID, userID] of this.permits)
      if (taskID === userID || taskID === creatorID) engine.removedPaths.add(permitOf(creatorID));
    const isRunning = engine.containers.get(containerID)?.phase === 'running';
    engine.exit(containerID, 137);
    return isRunning;
  }
}
