import { Backoff } from '../../model/async/backoff.js';
import { pause } from '../../model/async/pause.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import { optionLabel } from '../../model/service/container-options/container-options.js';
import { runsBesideService } from '../../model/task/one-off.js';
import type { Task } from '../../model/types.js';
import { boundDirectoryOf } from '../../model/volume/directories.js';
import { allowsOverlap, heldBackFor, mountsConflict } from '../../model/volume/overlap.js';
import { isNamedVolume, storageOf } from '../../model/volume/storage.js';
import { labelNames } from '../../worker/container/labels.js';
import type { ContainerMount, ContainerSummary, ListedContainer } from '../../worker/engine/container.js';
import type { Engine } from '../../worker/engine/engine.js';
import type { NodeFeature, StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { type DataUser, guardsAllPredecessors, isPredecessor, isUnmanaged, unmanagedReason } from './predecessors.js';

const pollRange_ms = { least: 100, most: 1_000 };
/** Longer than the gap in `docker compose restart` or `up`, and than the restart delay of Docker Swarm. */
const restartGap_s = 10;

export const startOverlapGuard: StartNodeFeature = (node) => new OverlapGuard(node.engine, node);

/**
 * Holds a task back while one before it still runs on its data. It asks the engine, and so also sees what the leader does not plan with: tasks
 * of a removed service or replica, those that ran on while the node was down, and containers of a former membership, of Compose or of Docker's Swarm mode.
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
    onWait(
      heldBackFor(
        found.container.name,
        found.volume,
        ...(isUnmanaged(found.container) ? [unmanagedReason(found.container)] : []),
      ),
    );
    const backoff = new Backoff(pollRange_ms.least, pollRange_ms.most, this.runtime.random);
    do await pause(this.runtime.clock, backoff.next_ms(), signal);
    while (!signal.aborted && (await this.engine.inspect(found.container.id))?.phase === 'running');
    if (isUnmanaged(found.container) && guardsAllPredecessors(task) && !signal.aborted) {
      const text = `waits ${restartGap_s} seconds in case the container ${found.container.name} starts again`;
      onWait({ ...heldBackFor(found.container.name, found.volume), text });
      await pause(this.runtime.clock, restartGap_s * 1_000, signal);
    }
    return false;
  }

  async #findUser(
    task: Task,
    starting: ReadonlySet<string>,
  ): Promise<{ container: ListedContainer; volume: string } | undefined> {
    const all = await this.engine.list({});
    const own = all.find((one) => taskOf(one) === task.ID);
    if (own === undefined) return undefined;
    const mayPrecede = (container: ListedContainer) =>
      own.mounts.some((mount) =>
        container.mounts.some((theirs) => isPredecessor(task, { container: own, mount }, { container, mount: theirs })),
      );
    const others = all
      .filter((one) => one.mounts.length > 0 && (one.phase === 'running' || starting.has(taskOf(one))))
      .filter((one) => (isUnmanaged(one) ? mayPrecede(one) : this.#isReplacedBy(task, one)));
    if (others.length === 0) return undefined; // listing volumes waits for every volume plugin
    const volumes = new Map((await this.engine.volumes.list()).map((volume) => [volume.Name, volume]));
    const located = (mount: ContainerMount) => {
      const volume = task.ExclusivePaths && volumes.get(mount.source);
      return { ...mount, source: (volume && boundDirectoryOf(volume)) ?? mount.source };
    };
    for (const mount of own.mounts) {
      const volume = volumes.get(mount.source);
      if (volume === undefined && !task.ExclusivePaths?.Paths.includes(mount.source)) continue;
      const isShared = volume !== undefined && storageOf(volume) === 'shared';
      if (isShared && !task.ExclusivePaths) continue;
      const isInTheWay = (other: DataUser) =>
        mountsConflict(located(mount), located(other.mount)) &&
        (isUnmanaged(other.container) ? isPredecessor(task, { container: own, mount }, other) : !isShared);
      const container = others.find((one) =>
        one.mounts.some((theirs) => isInTheWay({ container: one, mount: theirs })),
      );
      if (container !== undefined) return { container, volume: mount.source };
    }
    return undefined;
  }

  /** Whether the container is another one of the task's slot. Slots of a former service of the name, or of a former run, have no counterpart: all count. */
  #isReplacedBy(task: Task, container: ContainerSummary): boolean {
    if (container.labels[labelNames.serviceName] !== task.ServiceName) return false;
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

function mayShareVolumes({ Spec, KeptVolumes, ExclusivePaths }: Task): boolean {
  const container = Spec?.ContainerSpec;
  return Boolean(
    KeptVolumes ||
      ExclusivePaths?.Paths.length ||
      container?.Mounts.some(isNamedVolume) ||
      container?.OptionLabels[optionLabel('volumes_from')],
  );
}
