import { Limiter } from '../../model/async/limiter.js';
import type { Runtime } from '../../model/runtime.js';
import type { ContainerUsage, Node, NodeUsageReport, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { containerOf, NodePolls, usageByTask } from './node-polls.js';
import type { NodeUsageSource } from './node-usage-client.js';
import type { ResourceUse } from './service-load.js';

const interval_ms = 5_000;
/** Each has a connection while it is watched. */
const nodes_max = 200;
const requests_max = 16;

export interface UsageWatcher {
  /** Which tasks it wants besides the nodes. */
  wants(task: Task): boolean;
  /** Gets both by id. What a node does not report is missing. */
  send(usage: Record<'nodes' | 'tasks', Record<string, ResourceUse>>): void;
}

export interface UsageMonitorOptions extends Pick<Runtime, 'clock' | 'log'> {
  view: View;
  connect: (node: Node) => NodeUsageSource;
}

interface NodeReading {
  /** Processor time counts from it. */
  report: NodeUsageReport;
  /** Known from the second report on. */
  use?: { node: ResourceUse; tasks: Map<string, ResourceUse> };
}

/** How busy nodes and tasks are, read every few seconds while somebody watches, once for all who do. */
export class UsageMonitor {
  private readonly watchers = new Set<UsageWatcher>();
  private readonly polls: NodePolls<NodeUsageSource>;
  private readonly readings = new Map<string, NodeReading>();
  /** Counts the rounds that were begun: only the latest one is followed by others. */
  private round = 0;
  private cancelNext = () => {};

  constructor(private readonly options: UsageMonitorOptions) {
    this.polls = new NodePolls(options);
  }

  /** The result stops it. */
  watch(watcher: UsageWatcher): () => void {
    this.watchers.add(watcher);
    // Two reports make a load, so the first watcher would have to wait.
    this.cancelNext();
    void this.readAll(this.watchers.size === 1 ? 1_000 : interval_ms);
    return () => {
      this.watchers.delete(watcher);
      if (this.watchers.size > 0) return;
      this.cancelNext();
      this.polls.keepOnly([]);
      this.readings.clear();
    };
  }

  private async readAll(next_ms = interval_ms): Promise<void> {
    const round = ++this.round;
    const { view, clock } = this.options;
    const ready = [...view.list('Node')].filter(({ Status }) => Status?.State === 'ready').slice(0, nodes_max);
    this.polls.keepOnly(ready);
    const limiter = new Limiter(requests_max);
    await Promise.all(ready.map((node) => limiter.run(() => this.readNode(node))));
    if (this.watchers.size === 0) return this.readings.clear();
    if (round === this.round) this.cancelNext = clock.after(next_ms, () => void this.readAll());
    const known = ready.flatMap(({ ID }) => {
      const use = this.readings.get(ID)?.use;
      return use === undefined ? [] : [{ ID, ...use }];
    });
    if (known.length === 0) return;
    const nodes = Object.fromEntries(known.map(({ ID, node }) => [ID, node]));
    const tasks = known.flatMap((use) => [...use.tasks]);
    for (const { wants, send } of this.watchers) {
      const wanted = tasks.filter(([id]) => {
        const task = view.get('Task', id);
        return task !== undefined && wants(task);
      });
      send({ nodes, tasks: Object.fromEntries(wanted) });
    }
  }

  private async readNode(node: Node): Promise<void> {
    if (this.watchers.size === 0) return;
    const tasks = [...this.options.view.tasksOfNode(node.ID)].filter(
      (task) => task.Status?.State === 'running' && [...this.watchers].some(({ wants }) => wants(task)),
    );
    const hasAnswered = await this.polls.ask(node, async (source) => {
      const report = await source.read({ Containers: tasks.map(containerOf) });
      this.readings.set(node.ID, readingOf(report, this.readings.get(node.ID)?.report, tasks));
    });
    if (!hasAnswered) this.readings.delete(node.ID);
  }
}

function readingOf(report: NodeUsageReport, before: NodeUsageReport | undefined, tasks: readonly Task[]): NodeReading {
  if (before === undefined || report.Time <= before.Time) return { report };
  const useOf = (now: Omit<ContainerUsage, 'ID'>, then: Omit<ContainerUsage, 'ID'>): ResourceUse => {
    const cpus = Math.max(0, now.CPUSeconds - then.CPUSeconds) / (report.Time - before.Time);
    return { cpus: Math.round(cpus * 100) / 100, memory_bytes: now.MemoryBytes };
  };
  const previous = usageByTask(tasks, before.Containers);
  const measured = [...usageByTask(tasks, report.Containers)].filter(([id]) => previous.has(id));
  const ofTasks = new Map(measured.map(([id, usage]) => [id, useOf(usage, previous.get(id)!)]));
  return { report, use: { node: useOf(report, before), tasks: ofTasks } };
}
