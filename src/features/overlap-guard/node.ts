import { Backoff } from '../../model/async/backoff.js';
import { pause } from '../../model/async/pause.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import { optionLabel } from '../../model/service/container-options/container-options.js';
import { runsBesideService } from '../../model/task/one-off.js';
import type { Task } from '../../model/types.js';
import { allowsOverlap, heldBackFor } from '../../model/volume/overlap.js';
import { isNamedVolume, storageOf } from '../../model/volume/storage.js';
import { labelNames } from '../../worker/container/labels.js';
import type { ContainerSummary } from '../../worker/engine/container.js';
import type { Engine } from '../../worker/engine/engine.js';
import type { NodeFeature, StartNodeFeature } from '../../worker/tasks/node-feature.js';

const pollRange_ms = { least: 100, most: 1_000 };

export const startOverlapGuard: StartNodeFeature = (node) => new OverlapGuard(node.engine, node);

/**
 * Holds a task back while one before it still runs on its volumes. It asks the engine, and so also sees what the leader does not plan with: tasks
 * of a removed service or replica, those that ran on while the node was down, and containers of a former membership or of Docker's Swarm mode.
 */
class OverlapGuard implements NodeFeature {
  /** The assigned tasks. */
  readonly #tasks = new Map<string, Task>();
  /** Tasks that were let start, of which the engine may not show that yet. */
  readonly #starting = new Set<string>();

  constructor(
    private readonly engine: Engine,
    private readonly runtime: Pick<Runtime, 'clock' | 'random'>,
  ) {}

  add(task: Task): void {
    this.#tasks.set(task.ID, task);
  }

  remove(taskID: string): void {
    this.#tasks.delete(taskID);
    this.#starting.delete(taskID);
  }

  recordInspected(taskID: string): void {
    this.#starting.delete(taskID);
  }

  async admits(task: Task, signal: AbortSignal, onWait: (why: Explanation) => void): Promise<boolean> {
    if (!mayShareVolumes(task) || allowsOverlap(task.ServiceLabels) || runsBesideService(task)) return true;
    const starting = new Set(this.#starting); // of two that ask at once, the second sees the first
    this.#starting.add(task.ID);
    const found = await this.#findUser(task, starting);
    if (found === undefined) return true;
    this.#starting.delete(task.ID);
    onWait(heldBackFor(found.container.name, found.volume));
    const backoff = new Backoff(pollRange_ms.least, pollRange_ms.most, this.runtime.random);
    do await pause(this.runtime.clock, backoff.next_ms(), signal);
    while (!signal.aborted && (await this.engine.inspect(found.container.id))?.phase === 'running');
    return false;
  }

  async #findUser(
    task: Task,
    starting: ReadonlySet<string>,
  ): Promise<{ container: ContainerSummary; volume: string } | undefined> {
    const ofService = { [labelNames.serviceName]: task.ServiceName };
    const earlier = (await this.engine.list(ofService)).filter(
      (one) => (one.phase === 'running' || starting.has(taskOf(one))) && this.#isReplacedBy(task, one),
    );
    if (earlier.length === 0) return undefined;
    const mounts = await this.engine.volumes.mounts(ofService);
    const mountsOf = (taskID: string) => mounts.filter((mount) => taskOf(mount) === taskID);
    const own = mountsOf(task.ID);
    const users = earlier.flatMap((container) =>
      mountsOf(taskOf(container))
        .filter((other) => own.some(({ name, isReadOnly }) => name === other.name && !(isReadOnly && other.isReadOnly)))
        .map(({ name }) => ({ container, volume: name })),
    );
    if (users.length === 0) return undefined;
    const local = (await this.engine.volumes.list()).filter((volume) => storageOf(volume) !== 'shared');
    return users.find(({ volume }) => local.some(({ Name }) => Name === volume));
  }

  /** Whether the container is another one of the task's slot. Slots of a former service of the name, or of a former run, have no counterpart: all count. */
  #isReplacedBy(task: Task, container: ContainerSummary): boolean {
    const other = this.#tasks.get(taskOf(container));
    if (taskOf(container) === task.ID || runsBesideService(other)) return false;
    if (container.labels[labelNames.serviceID] !== task.ServiceID) return true;
    if (other !== undefined && other.JobIteration?.Index !== task.JobIteration?.Index) return true;
    const slot = container.labels[labelNames.taskName]?.split('.').at(-2) ?? '';
    return (/^\d+$/.test(slot) ? Number(slot) : 0) === task.Slot; // slot 0 is named by the node
  }
}

function taskOf({ labels }: Pick<ContainerSummary, 'labels'>): string {
  return labels[labelNames.taskID] ?? '';
}

function mayShareVolumes({ Spec, KeptVolumes }: Task): boolean {
  const container = Spec?.ContainerSpec;
  return Boolean(
    KeptVolumes || container?.Mounts.some(isNamedVolume) || container?.OptionLabels[optionLabel('volumes_from')],
  );
}
