import type { NodeUsageSource } from '../../manager/usage/node-usage-client.js';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import type { Node, NodeUsageReport, Task } from '../../model/types.js';
import type { ManagerBackend } from '../backend.js';
import type { LoadRow, LoadUpdate } from './live-data.js';

const interval_ms = 5_000;
/** Each has a connection while a page shows the load. */
const nodes_max = 200;
const requests_max = 16;

interface MonitoredNode {
  source: NodeUsageSource;
  /** The last one; processor time counts from it. */
  report?: NodeUsageReport;
  load?: LoadRow;
}

/** Which tasks a page shows besides the nodes. */
export type LoadFilter = (task: Task) => boolean;

/** How busy nodes and tasks are, read every few seconds while a page shows it, once for all of them. */
export class UsageMonitor {
  private readonly pages = new Map<(update: LoadUpdate) => void, LoadFilter>();
  private nodes = new Map<string, MonitoredNode>();
  /** Counts the rounds that were begun: only the latest one is followed by others. */
  private round = 0;
  private cancelNext = () => {};

  constructor(
    private readonly manager: ManagerBackend,
    private readonly clock: Clock,
  ) {}

  get isUsed(): boolean {
    return this.pages.size > 0;
  }

  /** Calls back with the load of all nodes and of the tasks that pass; the result stops it. */
  subscribe(filter: LoadFilter, send: (update: LoadUpdate) => void): () => void {
    this.pages.set(send, filter);
    // Two reports make a load, so a page that comes first would have to wait.
    this.cancelNext();
    void this.readAll(this.pages.size === 1 ? 1_000 : interval_ms);
    return () => {
      this.pages.delete(send);
      if (this.pages.size > 0) return;
      this.cancelNext();
      for (const { source } of this.nodes.values()) source.close();
      this.nodes.clear();
    };
  }

  private async readAll(next_ms = interval_ms): Promise<void> {
    const round = ++this.round;
    const { view } = this.manager;
    const ready = [...view.list('Node')].filter(({ Status }) => Status?.State === 'ready').slice(0, nodes_max);
    for (const [id, { source }] of this.nodes) {
      if (ready.some(({ ID }) => ID === id)) continue;
      source.close();
      this.nodes.delete(id);
    }
    const filters = [...this.pages.values()];
    const limiter = new Limiter(requests_max);
    const tasks = new Map<string, LoadRow>();
    await Promise.all(ready.map((node) => limiter.run(() => this.readNode(node, filters, tasks))));
    if (this.pages.size === 0) return;
    if (round === this.round) this.cancelNext = this.clock.after(next_ms, () => void this.readAll());
    const nodes = Object.fromEntries([...this.nodes].flatMap(([id, { load }]) => (load ? [[id, load]] : [])));
    if (Object.keys(nodes).length === 0) return;
    for (const [send, filter] of this.pages) {
      const shown = [...tasks].filter(([id]) => {
        const task = view.get('Task', id);
        return task !== undefined && filter(task);
      });
      send({ nodes, tasks: Object.fromEntries(shown) });
    }
  }

  /** Adds the loads of its tasks that some page shows to `tasks`. What a node does not report stays unknown. */
  private async readNode(node: Node, filters: readonly LoadFilter[], tasks: Map<string, LoadRow>): Promise<void> {
    const shown = [...this.manager.view.tasksOfNode(node.ID)].filter(
      (task) => task.Status?.State === 'running' && filters.some((passes) => passes(task)),
    );
    const containerOf = ({ Status }: Task) => Status?.ContainerStatus?.ContainerID ?? '';
    try {
      const monitored = this.nodes.get(node.ID) ?? { source: this.manager.openUsageOf(node) };
      this.nodes.set(node.ID, monitored);
      const report = await monitored.source.read({
        Containers: shown.map((task) => ({ ID: containerOf(task), PID: task.Status?.ContainerStatus?.PID ?? 0 })),
      });
      const before = monitored.report;
      monitored.report = report;
      const elapsed_s = before === undefined ? 0 : report.Time - before.Time;
      if (before === undefined || elapsed_s <= 0) return;
      const cpusOf = (now: number, previous: number) => Math.max(0, toHundredths((now - previous) / elapsed_s));
      monitored.load = { cpus: cpusOf(report.CPUSeconds, before.CPUSeconds), memory_bytes: report.MemoryBytes };
      const previous = new Map(before.Containers.map((usage) => [usage.ID, usage]));
      const current = new Map(report.Containers.map((usage) => [usage.ID, usage]));
      for (const task of shown) {
        const [usage, last] = [current.get(containerOf(task)), previous.get(containerOf(task))];
        if (usage === undefined || last === undefined) continue;
        tasks.set(task.ID, { cpus: cpusOf(usage.CPUSeconds, last.CPUSeconds), memory_bytes: usage.MemoryBytes });
      }
    } catch {
      const monitored = this.nodes.get(node.ID);
      if (monitored !== undefined) this.nodes.set(node.ID, { source: monitored.source });
    }
  }
}

function toHundredths(value: number): number {
  return Math.round(value * 100) / 100;
}
