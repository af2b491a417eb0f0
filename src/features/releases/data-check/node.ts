import { text } from 'node:stream/consumers';
import { pause } from '../../../model/async/pause.js';
import { withTimeLimit } from '../../../model/async/time-limit.js';
import { messageOf } from '../../../model/errors.js';
import { dataCheck_ms_max, dataScan_ms_max } from '../../../model/service/release.js';
import type { Task } from '../../../model/types.js';
import { labelNames } from '../../../worker/container/labels.js';
import type { ListedContainer } from '../../../worker/engine/container.js';
import { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import type { NodeContext, NodeFeature, StartNodeFeature } from '../../../worker/tasks/node-feature.js';

/** Looks from a container, because the daemon may not see the files. */
export const startDataCheck: StartNodeFeature = (node) => {
  const { nodeID, host } = node;
  if (host?.engineAccess === undefined) return undefined;
  const containers = new ProgramContainers(host.engineAccess, `data-check-${nodeID}`, host.log, host.diskReserve);
  function start(container: ListedContainer, ...args: string[]) {
    const mounts = container.mounts
      .filter(({ source, isReadOnly }) => source !== '' && !isReadOnly)
      .sort((a, b) => (a.target < b.target ? -1 : 1)) // the engine's order varies
      .map(({ source, target }, at) => ({
        Type: source.startsWith('/') ? 'bind' : 'volume',
        Source: source,
        Target: `/mounts/${at}${target}`,
        ReadOnly: true,
      }));
    return containers.start({
      name: `data-${args[0]}-${container.id}`,
      program: 'data-check',
      args: [...args, ...mounts.map(({ Target }) => Target)],
      capabilities: ['DAC_OVERRIDE'],
      mounts,
      actsAsHost: true,
    });
  }
  return new DataCheck(
    node,
    async (container, since_ms, digest) => {
      const { channel, stop } = await start(container, 'compare', String(since_ms), digest);
      return (await withTimeLimit(host.clock, dataScan_ms_max, text(channel)).finally(stop)) === 'true';
    },
    async (container, since_ms) => {
      const { channel, stop } = await start(container, 'record');
      void since_ms.then((time) => channel.end(String(time)));
      return withTimeLimit(host.clock, dataCheck_ms_max, text(channel)).finally(stop);
    },
    () => containers.image.provide(),
  );
};

/** Finds out whether a task of a release has left the data that it found as it was. */
export class DataCheck implements NodeFeature {
  /** By task. The engine's own start time may be later than the program's first write. */
  readonly #startedAt_ms = new Map<string, number>();
  /** By task: the digest of its files at its start, or ''. */
  readonly #baselines = new Map<string, { takeAt(since_ms: number): void; digest: Promise<string> }>();

  constructor(
    private readonly node: NodeContext,
    private readonly isUnchanged: (container: ListedContainer, since_ms: number, digest: string) => Promise<boolean>,
    private readonly digestAt?: (container: ListedContainer, since_ms: Promise<number>) => Promise<string>,
    private readonly provideImage?: () => Promise<void>,
  ) {}

  /** A node imports the helper's image once, while the old task still serves. Later it would slow down the start, and be too late for it. */
  async admitsCreation({ ChecksData, DesiredState }: Task, signal: AbortSignal): Promise<boolean> {
    if (!ChecksData || DesiredState !== 'ready' || !this.provideImage) return true;
    const provided = this.provideImage().catch(() => {}); // the helper's start reports it
    const waited = new AbortController();
    await Promise.race([provided, pause(this.node.clock, dataCheck_ms_max, AbortSignal.any([signal, waited.signal]))]);
    waited.abort();
    return !signal.aborted;
  }

  /** The helper stands by, because the old task may write until this one starts, and the start does not wait for it. */
  recordCreation(task: Task): void {
    const { digestAt, node } = this;
    if (!task.ChecksData || !digestAt || this.#baselines.has(task.ID)) return;
    const { promise, resolve } = Promise.withResolvers<number>();
    const digest = this.#containerOf(task)
      .then((container) => digestAt(container, promise))
      .catch((error) => {
        node.log.info('cannot record the files that a task starts with', { task: task.ID, error: messageOf(error) });
        return '';
      });
    this.#baselines.set(task.ID, { takeAt: resolve, digest });
  }

  recordStart({ ID, ChecksData }: Task): void {
    if (!ChecksData) return;
    const since_ms = this.#startedAt_ms.getOrInsert(ID, this.node.clock.now());
    this.#baselines.get(ID)?.takeAt(since_ms);
  }

  /** Ends a helper that still stands by. */
  recordEnding(taskID: string): void {
    this.#baselines.get(taskID)?.takeAt(0);
  }

  remove(taskID: string): void {
    this.#startedAt_ms.delete(taskID);
    this.#baselines.delete(taskID);
  }

  async isDataUnchanged(task: Task, mayRun = false): Promise<boolean> {
    const { clock, log } = this.node;
    const since_ms = this.#startedAt_ms.get(task.ID);
    if (!(task.ChecksData || task.DataCheckAt) || task.Status?.LocalRestarts) return false;
    if (since_ms === undefined || clock.now() < since_ms) return false;
    return withTimeLimit(clock, dataCheck_ms_max, this.#check(task, since_ms, mayRun)).catch((error) => {
      log.info('cannot tell whether a task has changed its data', { task: task.ID, error: messageOf(error) });
      return false;
    });
  }

  async #check(task: Task, since_ms: number, mayRun: boolean): Promise<boolean> {
    const digest = (await this.#baselines.get(task.ID)?.digest) ?? '';
    const container = await this.#containerOf(task);
    // The engine's list shows a container as running for a moment after the event of its end.
    if (!mayRun && (await this.node.engine.inspect(container.id))?.phase === 'running')
      throw new Error('it runs again');
    return this.isUnchanged(container, since_ms, digest);
  }

  async #containerOf({ ID, ServiceID }: Task): Promise<ListedContainer> {
    const ofService = await this.node.engine.list({ [labelNames.serviceID]: ServiceID });
    const container = ofService.find(({ labels }) => labels[labelNames.taskID] === ID);
    if (container === undefined) throw new Error('its container is gone');
    return container;
  }
}
