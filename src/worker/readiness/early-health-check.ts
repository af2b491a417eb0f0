import { pause } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import type { TaskState } from '../../model/types.js';
import type { HealthCheck } from '../engine/container.js';
import type { TaskContext } from '../tasks/task-context.js';
import type { KnownContainer } from '../tasks/task-step.js';

const pause_ms_min = 1000;
/** Pauses grow with the time since the start, so that a slow starter gets few checks. */
const pauseShare = 0.1;

/**
 * Runs a starting container's health check until it passes, because the engine waits a whole interval before its first one. Failures count for nothing:
 * only the engine declares a container unhealthy. Its `StartInterval` would not do: that needs Engine 25, and a start period, which shifts that verdict.
 */
export class EarlyHealthCheck {
  private hasBegun = false;
  private hasPassed = false;
  private isNeeded = true;

  constructor(
    private readonly context: Pick<TaskContext, 'engine' | 'clock' | 'log'>,
    private readonly signal: AbortSignal,
    private readonly onPassed: () => void,
  ) {}

  /** Sees the container before each step of a task in this state. Returns it as healthy once a check has passed. */
  revise(known: KnownContainer, state: TaskState): KnownContainer {
    if (known === 'unknown') return known;
    this.isNeeded = state === 'starting' && known?.health === 'starting';
    if (!this.isNeeded || !known?.healthCheck) return known;
    if (!this.hasBegun) void this.check(known.id, known.healthCheck);
    return this.hasPassed ? { ...known, health: 'healthy' } : known;
  }

  private async check(id: string, { command, interval_ms, timeout_ms }: HealthCheck): Promise<void> {
    this.hasBegun = true;
    const { signal } = this;
    const { engine, clock, log } = this.context;
    const hook = { command, user: '', workingDir: '', environment: [], privileged: false };
    const began_ms = clock.monotonic();
    while (!this.hasPassed) {
      const pause_ms = Math.max(pause_ms_min, Math.round((clock.monotonic() - began_ms) * pauseShare));
      if (pause_ms >= interval_ms) return;
      await pause(clock, pause_ms, signal);
      if (signal.aborted || !this.isNeeded) return;
      try {
        this.hasPassed = (await engine.run(id, hook, { timeout_ms, signal })).exitCode === 0;
      } catch (error) {
        // The engine cannot kill a command that hangs, so further ones would pile up.
        log.debug('health checks are left to the engine', { container: id, reason: messageOf(error) });
        return;
      }
    }
    this.onPassed();
  }
}
