import type { Limiter } from '../../model/async/limiter.js';
import { waitAtMost } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { containerName } from '../../model/task/task-names.js';
import type { Task } from '../../model/types.js';
import type { ContainerSummary } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import type { CleanupFailures } from './cleanup-failures.js';
import type { NodeFeature } from './node-feature.js';

/** The task is out of rotation by then, and its successor may be waiting. A lease leaves 15 s beyond the grace period before it kills a task. */
const beforeStop_ms_max = 10_000;

interface DisposalOptions extends Pick<Runtime, 'clock' | 'log'> {
  engine: Engine;
  features: readonly NodeFeature[];
  changeLimiter: Limiter;
  cleanupFailures: CleanupFailures;
}

/**
 * The one way in which a node gives up the container of a task: features save its files first. A prune takes a container as soon as it has stopped, so
 * they do that before the stop too. `task`: undefined if the node does not know it.
 */
export class ContainerDisposal {
  /** The ended tasks whose containers are saved, or being saved. */
  readonly #saved = new Set<string>();

  constructor(private readonly node: DisposalOptions) {}

  /** Never rejects: nothing may keep a container from stopping. */
  prepareStop(id: string, task: Task): Promise<void> {
    return waitAtMost(this.node.clock, beforeStop_ms_max, (end) => void this.trySave(id, task).then(() => end()));
  }

  /** In the background: the task's own container, and the one that it was to reuse. After a failure the next call tries again. */
  saveAfterEnd(task: Task, isNeeded: (containerID: string) => boolean): void {
    if (this.#saved.has(task.ID)) return;
    this.#saved.add(task.ID);
    const ids = new Set([task.Status?.ContainerStatus?.ContainerID, task.ReusedContainerID]);
    const saves = [...ids].flatMap((id) => (id && !isNeeded(id) ? this.trySave(id, task) : []));
    void Promise.all(saves).then((failures) => {
      const failure = failures.find(Boolean);
      const isAssigned = failure ? this.#saved.delete(task.ID) : true;
      if (isAssigned) this.node.cleanupFailures.set(containerName(task), failure);
    });
  }

  /** The task is no longer assigned. */
  forget(task: Task): void {
    this.#saved.delete(task.ID);
    this.node.cleanupFailures.set(containerName(task), undefined);
  }

  /** Resolves with the error's message, if there is one. */
  trySave(id: string, task?: Task): Promise<string | undefined> {
    return this.#save(id, task).catch((error) => {
      this.node.log.warn('cannot save the files of a container', { container: id, reason: messageOf(error) });
      return messageOf(error);
    });
  }

  /** Throws, and leaves the container, if its files cannot be saved. */
  async remove(container: ContainerSummary, task?: Task): Promise<void> {
    const { engine, features, changeLimiter } = this.node;
    for (const feature of features) if (feature.salvage) await feature.salvage(container);
    await this.#save(container.id, task);
    await changeLimiter.run(() => engine.remove(container.id));
  }

  async #save(id: string, task: Task | undefined): Promise<undefined> {
    for (const feature of this.node.features) if (feature.saveFiles) await feature.saveFiles(id, task);
  }
}
