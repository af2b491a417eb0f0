import { pause } from '../../../model/async/pause.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import type { ComposeContainer, ComposeTakeover, ToNode } from '../../../model/types.js';
import { labelNames } from '../../../worker/container/labels.js';
import type { NodeContext, NodeFeature, StartNodeFeature } from '../../../worker/tasks/node-feature.js';

const retry_ms = 500;
/** A start is refused until the stack has released its published ports. */
const refusals_max = 40;
/** After that, the dependents of a restored container start without its health. */
const health_ms = 120_000;

export const startComposeContainers: StartNodeFeature = (node) => new ComposeContainers(node);

/** Stops the containers of a Compose project for a takeover, or starts them again. An order may arrive twice, or late from a manager that lags. */
class ComposeContainers implements NodeFeature {
  /** By stack. */
  readonly #latest = new Map<string, { version: number; done: Promise<void> }>();
  readonly #stopped = new AbortController();

  constructor(private readonly node: NodeContext) {}

  receive({ ComposeTakeover: takeover }: ToNode): void {
    if (!takeover) return;
    const [earlier, version] = [this.#latest.get(takeover.ID), takeover.Version?.Index ?? 0];
    if (earlier && earlier.version > version) return;
    this.#latest.set(takeover.ID, {
      version,
      done: Promise.resolve(earlier?.done).then(() => this.#carryOut(takeover)),
    });
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #carryOut({ ID, Version, Phase, Containers, ServiceIDs }: ComposeTakeover): Promise<void> {
    const stages = [...Map.groupBy(Containers, ({ Stage }) => Stage)].sort(([a], [b]) =>
      Phase === 'stopping' ? b - a : a - b,
    );
    const errors: string[] = [];
    const handle = (one: ComposeContainer) =>
      this.#retrying(() =>
        Phase === 'stopping' ? this.#stopContainer(one) : this.#restoreContainer(one, ServiceIDs),
      ).catch((thrown) => errors.push(`container ${one.Name}: ${messageOf(thrown)}`));
    for (const [, containers] of stages)
      if (Phase !== 'stopping' || errors.length === 0) await Promise.all(containers.map(handle));
    if (!this.#stopped.signal.aborted)
      this.node.send({ TakeoverReport: { ID, Version: Version?.Index, Err: errors.join('; ') } });
  }

  async #stopContainer({ ID }: ComposeContainer): Promise<void> {
    const container = await this.node.engine.inspect(ID);
    if (container === undefined) return;
    await this.node.engine.setRestartPolicy(ID, 'no', 0); // with `always`, a stopped container starts again with the engine
    await this.node.engine.stop(ID, container.stopGrace_ms);
  }

  async #restoreContainer(
    { ID, WasRunning, IsHealthAwaited, RestartPolicy, MaximumRetryCount }: ComposeContainer,
    serviceIDs: readonly string[],
  ): Promise<void> {
    const { engine, clock } = this.node;
    // The leader does not wait for the tasks of a node that was down.
    const running = (await engine.list({})).filter(({ phase }) => phase === 'running');
    if (running.some(({ labels }) => serviceIDs.includes(labels[labelNames.serviceID] ?? '')))
      throw new ShoalError('unavailable', 'a task of the stack still runs');
    await engine.setRestartPolicy(ID, RestartPolicy || 'no', MaximumRetryCount);
    if (WasRunning && !running.some(({ id }) => id === ID)) await engine.start(ID);
    const [{ signal }, end_ms] = [this.#stopped, clock.monotonic() + (IsHealthAwaited ? health_ms : 0)];
    while (!signal.aborted && clock.monotonic() < end_ms && (await engine.inspect(ID))?.health === 'starting')
      await pause(clock, retry_ms, signal);
  }

  /** `unavailable` is retried without a limit. */
  async #retrying(work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopped;
    for (let refusals = 0; !signal.aborted; await pause(this.node.clock, retry_ms, signal)) {
      try {
        return await work();
      } catch (thrown) {
        if (codeOf(thrown) === 'not-found' || (codeOf(thrown) !== 'unavailable' && ++refusals >= refusals_max))
          throw thrown;
      }
    }
  }
}
