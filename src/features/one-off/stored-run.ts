import type { ManagerBackend } from '../../api/backend.js';
import { type Api, requireManager } from '../../api/http/request-context.js';
import { propose } from '../../api/objects/propose.js';
import { retryOnConflict, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { pause } from '../../model/async/pause.js';
import { ShoalError } from '../../model/errors.js';
import { isLaterState } from '../../model/task/task-states.js';
import type { Task } from '../../model/types.js';
import { expiry_ms, renewal_ms } from './terms.js';

const retry_ms = 1_000;

/** The stored task of a run, as the manager that has its client writes and watches it. */
export class StoredRun {
  readonly manager: ManagerBackend;

  constructor(
    private readonly api: Api,
    private readonly id: string,
  ) {
    this.manager = requireManager(api);
  }

  /** Keeps the leader from removing the task, until `signal` is aborted. */
  async keepAlive(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await pause(this.api.clock, renewal_ms, signal);
      await this.advance('ready', signal);
    }
  }

  /** Rewrites the task with at least this desired state. Tries until that has succeeded or `signal` is aborted, and never throws. */
  async advance(state: 'ready' | 'complete' | 'remove', signal: AbortSignal): Promise<void> {
    const write = async () => {
      const task = (await this.manager.read()).get('Task', this.id);
      if (task === undefined || task.DesiredState === 'remove' || signal.aborted) return;
      const DesiredState = isLaterState(state, task.DesiredState) ? state : task.DesiredState;
      await propose(this.api, this.manager, [updateIfUnchanged('Task', { ...task, DesiredState })]);
    };
    while (!signal.aborted) {
      try {
        return await retryOnConflict(write);
      } catch {
        await pause(this.api.clock, retry_ms, signal);
      }
    }
  }

  /** Resolves with the task once `isReached`. Throws what that throws, and when the task is gone or `signal` is aborted. */
  async waitFor(isReached: (task: Task) => boolean, signal: AbortSignal): Promise<Task> {
    let wake = () => {};
    const onChange = () => wake();
    const unwatch = this.manager.watch(onChange);
    signal.addEventListener('abort', onChange);
    try {
      for (;;) {
        signal.throwIfAborted();
        const task = this.manager.view.get('Task', this.id);
        if (task === undefined) throw removedError();
        if (isReached(task)) return task;
        await new Promise<void>((resolve) => (wake = resolve));
      }
    } finally {
      unwatch();
      signal.removeEventListener('abort', onChange);
    }
  }
}

export const removedError = () =>
  new ShoalError(
    'failed-precondition',
    `the task was stopped: its service was removed, or this manager could not reach the leader for ${expiry_ms / 1000} s`,
  );
