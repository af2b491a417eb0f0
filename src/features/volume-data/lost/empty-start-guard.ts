import { pause } from '../../../model/async/pause.js';
import { messageOf } from '../../../model/errors.js';
import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import type { Task } from '../../../model/types.js';
import type { NodeContext } from '../../../worker/tasks/node-feature.js';
import type { VolumeMachine } from '../machine/volume-machine.js';

/** Each check starts a container. */
const checkInterval_ms = 10_000;

/** Keeps a task from starting while one of its `VolumesWithData` is empty. */
export class EmptyStartGuard {
  readonly #passed = new WeakSet<Task>();

  constructor(
    private readonly node: NodeContext,
    private readonly machine: VolumeMachine,
  ) {}

  /** False after a check that has passed, too: it takes time, so the other features must be asked again. */
  async admits(task: Task, signal: AbortSignal, onWait: (why: Explanation) => void): Promise<boolean> {
    if (!task.VolumesWithData || this.#passed.has(task)) return true;
    const empty = await this.machine.findEmpty(task.VolumesWithData.Volumes, task.ID).catch(async (error) => {
      await this.node.engine.ping(); // throws if the engine is the cause, and the start is tried again
      this.node.log.warn('cannot check that the volumes of a task have data', {
        task: task.ID,
        reason: messageOf(error),
      });
      return [];
    });
    if (empty.length === 0) {
      this.#passed.add(task);
      return false;
    }
    const shown = empty.map(({ Name, Alias }) => Alias?.Directory || Name).join(', ');
    const text = `no data in ${shown}, although a backup or copy has some; "shoal status" shows what to do`;
    onWait(explained(text, reason('volume-empty', { volumes: empty.map(({ Name }) => Name).join(',') })));
    await pause(this.node.clock, checkInterval_ms, signal);
    return false;
  }
}
