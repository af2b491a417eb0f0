import { text } from 'node:stream/consumers';
import { withTimeLimit } from '../../../model/async/time-limit.js';
import { messageOf } from '../../../model/errors.js';
import { monitor_ms_default } from '../../../model/service/policy-defaults.js';
import { dataCheck_ms_max, dataScan_ms_max } from '../../../model/service/release.js';
import { awaitsPorts } from '../../../model/task/readiness.js';
import type { Task } from '../../../model/types.js';
import { labelNames } from '../../../worker/container/labels.js';
import type { ListedContainer } from '../../../worker/engine/container.js';
import { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import type { NodeContext, NodeFeature, StartNodeFeature } from '../../../worker/tasks/node-feature.js';

/** From its start. The end of a task that counts as ready must reach the leader before its update completes. */
const readyTask_ms_max = monitor_ms_default - 1_000;

/** Looks from a container, because the daemon may not see the files. */
export const startDataCheck: StartNodeFeature = (node) => {
  const { nodeID, host } = node;
  if (host?.engineAccess === undefined) return undefined;
  const containers = new ProgramContainers(host.engineAccess, `data-check-${nodeID}`, host.log, host.diskReserve);
  return new DataCheck(node, async (container, since_ms) => {
    const mounts = container.mounts
      .filter(({ source, isReadOnly }) => source !== '' && !isReadOnly)
      .map(({ source, target }, at) => ({
        Type: source.startsWith('/') ? 'bind' : 'volume',
        Source: source,
        Target: `/mounts/${at}${target}`,
        ReadOnly: true,
      }));
    const { channel, stop } = await containers.start({
      name: `data-check-${container.id}`,
      program: 'data-check',
      args: [String(since_ms), ...mounts.map(({ Target }) => Target)],
      capabilities: ['DAC_OVERRIDE'],
      mounts,
      actsAsHost: true,
    });
    return (await withTimeLimit(host.clock, dataScan_ms_max, text(channel)).finally(stop)) === 'true';
  });
};

/** Finds out whether a task of a failed release has left its data as it was. A release that works costs nothing. */
export class DataCheck implements NodeFeature {
  /** By task. The engine's own start time may be later than the program's first write. */
  readonly #startedAt_ms = new Map<string, number>();

  constructor(
    private readonly node: NodeContext,
    private readonly isUnchanged: (container: ListedContainer, since_ms: number) => Promise<boolean>,
  ) {}

  recordStart({ ID, ChecksData }: Task): void {
    if (ChecksData && !this.#startedAt_ms.has(ID)) this.#startedAt_ms.set(ID, this.node.clock.now());
  }

  remove(taskID: string): void {
    this.#startedAt_ms.delete(taskID);
  }

  async isDataUnchanged(task: Task, mayRun = false): Promise<boolean> {
    const { clock, log } = this.node;
    const since_ms = this.#startedAt_ms.get(task.ID);
    if (since_ms === undefined || task.Status?.LocalRestarts) return false;
    const isAwaited =
      task.DataCheckAt || task.Status?.State !== 'running' || (task.Readiness?.IsRequired && awaitsPorts(task));
    const limit_ms = isAwaited ? dataCheck_ms_max : since_ms + readyTask_ms_max - clock.now();
    if (limit_ms <= 0 || clock.now() < since_ms) return false;
    return withTimeLimit(clock, limit_ms, this.#check(task, since_ms, mayRun)).catch((error) => {
      log.info('cannot tell whether a task has changed its data', { task: task.ID, error: messageOf(error) });
      return false;
    });
  }

  async #check({ ID, ServiceID }: Task, since_ms: number, mayRun: boolean): Promise<boolean> {
    const { engine } = this.node;
    const ofService = await engine.list({ [labelNames.serviceID]: ServiceID });
    const container = ofService.find(({ labels }) => labels[labelNames.taskID] === ID);
    if (container === undefined) throw new Error('its container is gone');
    // The engine's list shows a container as running for a moment after the event of its end.
    if (!mayRun && (await engine.inspect(container.id))?.phase === 'running') throw new Error('it runs again');
    return this.isUnchanged(container, since_ms);
  }
}
