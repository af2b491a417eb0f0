import type { Clock } from '../../model/async/clock.js';
import { poll } from '../../model/async/poll.js';
import type { Agent } from './agent.js';

/** Enough for Traefik's default interval, and for the tasks to stop. The service unit's `TimeoutStopSec` leaves room for it. */
export const proxyWait_ms_max = 30_000;

/**
 * Before the machine shuts down: waits until the tasks have ended that proxies may still send to. Managers stop them once the proxies have had time
 * to see them go; without managers that never happens.
 */
export async function awaitProxiedTasks(agent: Pick<Agent, 'hasProxiedTasks'>, clock: Clock): Promise<void> {
  await poll(clock, proxyWait_ms_max, () => !agent.hasProxiedTasks);
}
