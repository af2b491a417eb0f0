import { messageOf } from '../../model/errors.js';
import { isFinal } from '../../model/task/task-states.js';
import type { HostPath, HostPathRequest, Task, TaskStatus, ToNode } from '../../model/types.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import type { NodeContext, NodeFeature } from '../../worker/tasks/node-feature.js';

/** Each inspection starts a container, so the node looks only when something is likely to have changed. */
const delay_ms = { afterEnd: 2_000, awaited: 15_000, afterFailure: 60_000, afterStart: 60_000, routine: 3_600_000 };
/** The first inspection imports an image. */
const timeout_ms = 120_000;

export type InspectedPath = Pick<HostPath, 'Kind' | 'IsLinked'>;
type InspectPaths = (paths: readonly string[]) => Promise<InspectedPath[]>;

/** Tells the managers what this node has at the paths that they ask for. */
export class PathReporter implements NodeFeature {
  #request: HostPathRequest = { Paths: [], IsAwaited: false };
  /** The assigned tasks that mount host paths. */
  readonly #taskIDs = new Set<string>();
  #next: { at_ms: number; cancel(): void } | undefined;
  #state: 'idle' | 'inspecting' | 'outdated' | 'stopped' = 'idle';
  #cancelTimeout = () => {};

  constructor(
    private readonly node: NodeContext,
    private readonly inspect: InspectPaths,
  ) {}

  receive({ HostPathRequest }: ToNode): void {
    if (!HostPathRequest) return;
    this.#request = HostPathRequest;
    this.#reportWithin(0);
  }

  add({ ID, Spec }: Task): void {
    if (hostMountsOf(Spec).length > 0) this.#taskIDs.add(ID);
  }

  remove(taskID: string): void {
    this.#taskIDs.delete(taskID);
  }

  recordStatus(taskID: string, { State }: TaskStatus): void {
    if (this.#taskIDs.has(taskID)) this.#reportWithin(isFinal(State) ? delay_ms.afterEnd : delay_ms.afterStart);
  }

  stop(): void {
    this.#state = 'stopped';
    this.#next?.cancel();
    this.#cancelTimeout();
  }

  #reportWithin(time_ms: number): void {
    const { clock } = this.node;
    const at_ms = clock.monotonic() + time_ms;
    if (this.#state === 'stopped' || (this.#next && this.#next.at_ms <= at_ms)) return;
    this.#next?.cancel();
    const cancel = clock.after(time_ms, () => {
      this.#next = undefined;
      this.#state = this.#state === 'idle' ? 'inspecting' : 'outdated';
      if (this.#state === 'inspecting') void this.#report();
    });
    this.#next = { at_ms, cancel };
  }

  async #report(): Promise<void> {
    const { Paths, IsAwaited } = this.#request;
    const { found = [], failure } = Paths.length === 0 ? {} : await this.#inspectInTime(Paths);
    if (this.#state === 'stopped') return;
    this.node.limitations?.set('host-paths-uninspected', failure);
    this.node.send({ HostPathReport: { Paths: Paths.map((Path, at) => ({ Path, Kind: 'unknown', ...found[at] })) } });
    if (this.#state === 'outdated') this.#reportWithin(0);
    else if (Paths.length > 0)
      this.#reportWithin(delay_ms[IsAwaited ? 'awaited' : failure ? 'afterFailure' : 'routine']);
    this.#state = 'idle';
  }

  #inspectInTime(paths: readonly string[]): Promise<{ found?: InspectedPath[]; failure?: string }> {
    return new Promise((resolve) => {
      const failure = `no result within ${timeout_ms / 1000} s`;
      this.#cancelTimeout = this.node.clock.after(timeout_ms, () => resolve({ failure }));
      this.inspect(paths)
        .then(
          (found) => resolve({ found }),
          (error) => resolve({ failure: messageOf(error) }),
        )
        .finally(this.#cancelTimeout);
    });
  }
}
