import { pause, waitAtMost } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import type { Node, NodeUsageReport, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { containerOf, NodePolls } from './node-polls.js';
import { type NodeReading, toNodeReading, usesResources } from './node-reading.js';
import type { NodeUsageSource } from './node-usage-client.js';

/** How often and how fast nodes are polled. */
export interface PollSchedule {
  /** Before the first round. */
  delay_ms: number;
  /** From the start of one round to that of the next. */
  interval_ms(): number;
  /** Spreads a round over time. */
  perNode_ms: number;
  /** Further nodes are not polled. */
  nodes_max: number;
  /** Further connections are closed after each poll. */
  connections_max: number;
}

export const liveSchedule: PollSchedule = {
  delay_ms: 0,
  interval_ms: () => 5_000,
  perNode_ms: 2,
  nodes_max: 200,
  connections_max: 200,
};

/** A rate takes two rounds. For a new watcher they are this far apart. */
const warmUp_ms = 1_000;
const batchSize = 16;

export interface UsageRound {
  /** The starts of the round before and of this one, in wall time. */
  from_ms: number;
  to_ms: number;
  /** By ID, all nodes. It has the tasks and traffic of all stacks: show only what the caller's view has. */
  nodes: ReadonlyMap<string, NodeReading>;
}

export interface UsageWatcher {
  /** Default: `liveSchedule`. */
  schedule?: PollSchedule;
  /** Which tasks it wants besides the nodes. */
  wants(task: Task): boolean;
  send(round: UsageRound): void;
}

export interface UsageMonitorOptions extends Pick<Runtime, 'clock' | 'log'> {
  view: View;
  connect: (node: Node) => NodeUsageSource;
}

/** Polls how busy nodes and tasks are while somebody watches, once for all watchers with the same schedule. */
export class UsageMonitor {
  private readonly loops = new Map<PollSchedule, PollLoop>();

  constructor(private readonly options: UsageMonitorOptions) {}

  /** The result stops it. */
  watch(watcher: UsageWatcher): () => void {
    const { schedule = liveSchedule } = watcher;
    const loop = this.loops.getOrInsertComputed(schedule, () => new PollLoop(this.options, schedule));
    loop.watchers.set(watcher, 0);
    loop.wake();
    return () => {
      if (!loop.watchers.delete(watcher) || loop.watchers.size > 0) return;
      loop.stop();
      this.loops.delete(schedule);
    };
  }
}

class PollLoop {
  /** With the number of rounds that each has had. */
  readonly watchers = new Map<UsageWatcher, number>();
  wake = () => {};
  private readonly stopping = new AbortController();
  private readonly polls: NodePolls<NodeUsageSource>;
  private last: UsageRound | undefined;
  private readonly failedNodeIDs = new Set<string>();

  constructor(
    private readonly options: UsageMonitorOptions,
    private readonly schedule: PollSchedule,
  ) {
    this.polls = new NodePolls(options);
    void this.run();
  }

  stop(): void {
    this.stopping.abort();
    this.wake();
    this.polls.keepOnly([]);
  }

  private async run(): Promise<void> {
    const { clock, log } = this.options;
    const { signal } = this.stopping;
    await pause(clock, this.schedule.delay_ms, signal);
    while (!signal.aborted) {
      const next_ms = clock.monotonic() + this.schedule.interval_ms();
      await this.pollAll().catch((error) => log.error('could not collect usage', { reason: messageOf(error) }));
      await pause(clock, warmUp_ms, signal);
      if (signal.aborted || [...this.watchers.values()].some((rounds) => rounds < 2)) continue;
      await waitAtMost(clock, Math.max(0, next_ms - clock.monotonic()), (end) => {
        this.wake = end;
      });
    }
  }

  private async pollAll(): Promise<void> {
    const { view, clock } = this.options;
    const { nodes_max, connections_max, perNode_ms } = this.schedule;
    const { signal } = this.stopping;
    const watchers = new Map(this.watchers);
    const wants = (task: Task) => [...watchers.keys()].some((watcher) => watcher.wants(task));
    const to_ms = clock.now();
    const all = [...view.list('Node')];
    const up = all.filter(({ Status }) => Status?.State !== 'down').slice(0, nodes_max);
    // A new watcher waits for a silent node once, not twice.
    const isWarmUp = [...watchers.values()].includes(1);
    const polled = up.filter(({ ID }) => !(isWarmUp && this.failedNodeIDs.has(ID)));
    this.failedNodeIDs.clear();
    this.polls.keepOnly(polled);
    const nodes = new Map<string, NodeReading>();
    const read = async (node: Node, request?: (tasks: Task[]) => Promise<NodeUsageReport | undefined>) => {
      const time = { at_ms: clock.now(), index: view.index };
      const tasks = [...view.tasksOfNode(node.ID)].filter(wants);
      nodes.set(node.ID, toNodeReading(time, tasks, await request?.(tasks), this.last?.nodes.get(node.ID)));
    };
    const reads: Promise<void>[] = [];
    for (const [at, node] of polled.entries()) {
      if (at > 0 && at % batchSize === 0) await pause(clock, batchSize * perNode_ms, signal);
      if (signal.aborted) return;
      reads.push(read(node, (tasks) => this.requestReport(node, tasks, at < connections_max)));
    }
    await Promise.all(reads);
    for (const node of all) if (!nodes.has(node.ID)) await read(node);
    this.last = { from_ms: this.last?.to_ms ?? to_ms, to_ms, nodes };
    for (const [watcher, rounds] of watchers) {
      if (!this.watchers.has(watcher)) continue;
      this.watchers.set(watcher, rounds + 1);
      if (rounds > 0) watcher.send(this.last);
    }
  }

  private async requestReport(node: Node, tasks: readonly Task[], staysConnected: boolean) {
    let report: NodeUsageReport | undefined;
    await this.polls.ask(node, async (source) => {
      report = await source.read({ Containers: tasks.filter(usesResources).map(containerOf) });
    });
    if (report === undefined) this.failedNodeIDs.add(node.ID);
    if (!staysConnected) this.polls.disconnect(node.ID);
    return report;
  }
}
