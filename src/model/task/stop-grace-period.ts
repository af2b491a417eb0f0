import type { TaskSpec } from '../types.js';

/** Docker's (moby `container.DefaultStopTimeout`). */
export const stopGracePeriod_ms_default = 10_000;

/** How long a task's container may take to end after its stop signal, before it is killed. */
export function stopGracePeriod_ms(spec: TaskSpec | null): number {
  const period_ns = spec?.ContainerSpec?.StopGracePeriod;
  return period_ns === undefined ? stopGracePeriod_ms_default : Math.max(0, period_ns / 1e6);
}

/** How long the connections of a task that only moved to another node are waited for, and any in the kernel at most. */
export const drainTime_ms_max = 3_600_000;
