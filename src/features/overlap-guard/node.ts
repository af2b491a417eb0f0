import { Backoff } from '../../model/async/backoff.js';
import { pause } from '../../model/async/pause.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import { optionLabel } from '../../model/service/container-options/container-options.js';
import { runsBesideService } from '../../model/task/one-off.js';
import type { Task } from '../../model/types.js';
import { allowsOverlap, heldBackFor } from '../../model/volume/overlap.js';
import { isNamedVolume } from '../../model/volume/storage.js';
import { labelNames } from '../../worker/container/labels.js';
import type { ContainerSummary } from '../../worker/engine/container.js';
import type { NodeContext, NodeFeature, StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { guardsAllPredecessors, isUnmanaged, unmanagedReason } from './predecessors.js';
import { findOverlaps, type Overlap, taskOf } from './shared-data.js';
import { WriterWatch } from './writer-watch.js';

const pollRange_ms = { least: 100, most: 1_000 };
/** Longer than the gap in `docker compose restart` or `up`, and than the restart delay of Docker Swarm. */
const restartGap_s = 10;

export const startOverlapGuard: StartNodeFeature = (node) => new OverlapGuard(node);

/**
 * Holds a task back while one before it still runs on its data. It asks the engine, and so also sees what the leader does not plan with: tasks
 * of a removed service or replica, those that ran on while the node was down, and containers of a former membership, of Compose or of Docker's Swarm mode.
 */
class OverlapGuard implements NodeFeature {
  /** The assigned tasks. */
  readonly #tasks = new Map<string, Task>();
  /** Tasks that were let start, of which the engine may not show that yet. */
  readonly #starting = new Set<string>();
  /** Removed tasks whose containers may still run. One of a renamed service precedes tasks of another name. */
  readonly #removed = new Set<string>();
  readonly #watch: WriterWatch;

  constructor(private readonly node: NodeContext) {
    this.#watch = new WriterWatch(node);
  }

  add(task: Task): void {
    this.#tasks.set(task.ID, task);
    if (isGuarded(task)) this.#watch.add(task);
  }

  remove(taskID: string): void {
    this.#tasks.delete(taskID);
    this.#starting.delete(taskID);
    this.#removed.delete(taskID);
    this.#watch.remove(taskID);
  }

  recordEnding(taskID: string, isRemoved: boolean): void {
    if (isRemoved) this.#removed.add(taskID);
  }

  stop(): void {
    this.#watch.stop();
  }

  recordInspected(taskID: string): void {
    this.#starting.delete(taskID);
  }

  async admits(task: Task, signal: AbortSignal, onWait: (why: Explanation) => void): Promise<boolean> {
    if (!isGuarded(task)) return true;
    const { engine, clock, random } = this.node;
    this.#watch.add(task); // it may have got kept volumes since it was assigned
    const starting = new Set(this.#starting); // of two that ask at once, the second sees the first
    this.#starting.add(task.ID);
    const found = await this.#findUser(task, starting);
    if (found === undefined) return true;
    this.#starting.delete(task.ID);
    const { container, volume } = found;
    onWait(heldBackFor(container.name, volume, ...(isUnmanaged(container) ? [unmanagedReason(container)] : [])));
    const backoff = new Backoff(pollRange_ms.least, pollRange_ms.most, random);
    do await pause(clock, backoff.next_ms(), signal);
    while (!signal.aborted && (await engine.inspect(container.id))?.phase === 'running');
    if (isUnmanaged(container) && guardsAllPredecessors(task) && !signal.aborted) {
      const text = `waits ${restartGap_s} seconds in case the container ${container.name} starts again`;
      onWait({ ...heldBackFor(container.name, volume), text });
      await pause(clock, restartGap_s * 1_000, signal);
    }
    return false;
  }

  async #findUser(task: Task, starting: ReadonlySet<string>): Promise<Overlap | undefined> {
    const all = await this.node.engine.list({});
    const own = all.find((one) => taskOf(one) === task.ID);
    const staying = [...this.#tasks.values()].filter(({ ID }) => !this.#removed.has(ID));
    const stayingServiceIDs = new Set(staying.map(({ ServiceID }) => ServiceID));
    const others = all
      .filter((one) => one.phase === 'running' || starting.has(taskOf(one)))
      .filter((one) => isUnmanaged(one) || this.#isReplacedBy(task, one, stayingServiceIDs));
    return own && (await findOverlaps(this.node.engine, task, own, others))[0];
  }

  /** Whether the container is another one of the task's slot, or of a service of which this node keeps no task. Slots of a former service of the name, or of a former run, have no counterpart: all count. */
  #isReplacedBy(task: Task, container: ContainerSummary, stayingServiceIDs: ReadonlySet<string>): boolean {
    const [other, serviceID = ''] = [this.#tasks.get(taskOf(container)), container.labels[labelNames.serviceID]];
    if (taskOf(container) === task.ID || runsBesideService(other)) return false;
    if (container.labels[labelNames.serviceName] !== task.ServiceName) return !stayingServiceIDs.has(serviceID);
    if (serviceID !== task.ServiceID) return true;
    if (other !== undefined && other.JobIteration?.Index !== task.JobIteration?.Index) return true;
    const slot = container.labels[labelNames.taskName]?.split('.').at(-2) ?? '';
    return (/^\d+$/.test(slot) ? Number(slot) : 0) === task.Slot; // slot 0 is named by the node
  }
}

const isGuarded = (task: Task) =>
  mayShareVolumes(task) && !allowsOverlap(task.ServiceLabels) && !runsBesideService(task);

function mayShareVolumes({ Spec, KeptVolumes, ExclusivePaths }: Task): boolean {
  const container = Spec?.ContainerSpec;
  return Boolean(
    KeptVolumes ||
      ExclusivePaths?.Paths.length ||
      container?.Mounts.some(isNamedVolume) ||
      container?.OptionLabels[optionLabel('volumes_from')],
  );
}
