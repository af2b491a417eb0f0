import type { Logger } from 'winston';
import { Limiter } from '../../model/async/limiter.js';
import { messageOf } from '../../model/errors.js';
import type { ContainerUsage, Node, Task, UsageContainer } from '../../model/types.js';

/** Thousands of TLS handshakes at once would block a manager for seconds. */
const concurrentConnects_max = 64;

/** Asks nodes again and again, each over one connection. */
export class NodePolls<Source extends { close(): void }> {
  private readonly nodes = new Map<string, { source?: Source | undefined; isBusy: boolean }>();
  private readonly limiter = new Limiter(concurrentConnects_max);

  constructor(private readonly options: { connect: (node: Node) => Source; log: Logger }) {}

  /** Closes the connections to all other nodes. */
  keepOnly(nodes: readonly Node[]): void {
    const kept = new Set(nodes.map(({ ID }) => ID));
    for (const id of this.nodes.keys()) if (!kept.has(id)) this.disconnect(id);
  }

  disconnect(nodeID: string): void {
    this.nodes.get(nodeID)?.source?.close();
    this.nodes.delete(nodeID);
  }

  /** Leaves out a node that is still being asked, so one that is slow delays no other that is connected. Resolves with false if `call` fails. */
  async ask(node: Node, call: (source: Source) => Promise<void>): Promise<boolean> {
    const polled = this.nodes.getOrInsert(node.ID, { isBusy: false });
    if (polled.isBusy) return true;
    polled.isBusy = true;
    try {
      if (polled.source !== undefined) await call(polled.source);
      else
        await this.limiter.run(async () => {
          if (this.nodes.get(node.ID) !== polled) return;
          polled.source = this.options.connect(node);
          await call(polled.source);
        });
      return true;
    } catch (error) {
      this.options.log.debug('a node did not report its load', { nodeID: node.ID, reason: messageOf(error) });
      // Its address or our certificate may have changed.
      polled.source?.close();
      polled.source = undefined;
      return false;
    } finally {
      polled.isBusy = false;
    }
  }
}

export function containerOf({ Status }: Task): UsageContainer {
  return { ID: Status?.ContainerStatus?.ContainerID ?? '', PID: Status?.ContainerStatus?.PID ?? 0 };
}

/** What a node has reported of the containers of these tasks, by task. */
export function usageByTask(tasks: readonly Task[], reported: readonly ContainerUsage[]): Map<string, ContainerUsage> {
  const byContainer = new Map(reported.map((usage) => [usage.ID, usage]));
  const byTask = new Map<string, ContainerUsage>();
  for (const task of tasks) {
    const usage = byContainer.get(containerOf(task).ID);
    if (usage !== undefined && Number.isFinite(usage.CPUSeconds)) byTask.set(task.ID, usage);
  }
  return byTask;
}
