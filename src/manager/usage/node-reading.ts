import { counterIncrease } from '../../model/metrics/counter-increase.js';
import { addTraffic, noTraffic, type TrafficCounts } from '../../model/metrics/service-totals.js';
import { isFinal } from '../../model/task/task-states.js';
import type { NodeUsageReport, Task, TrafficTotals } from '../../model/types.js';
import { containerOf, usageByTask } from './node-polls.js';

/** When a node was polled: by this manager's wall clock, and by the index of its store. */
export interface PollTime {
  at_ms: number;
  index: number;
}

/** One poll of a node, with averages since the poll before. What is undefined is unknown. */
export interface NodeReading extends PollTime {
  /** Undefined: the node is down, or did not respond. */
  report?: Omit<NodeUsageReport, 'Containers'>;
  cpus?: number | undefined;
  /** By ID: the tasks that run, or have ended since the poll before. */
  tasks: ReadonlyMap<string, TaskReading>;
  /** Per second, by service; one that is missing had none. */
  traffic?: ReadonlyMap<string, TrafficCounts> | undefined;
}

export interface TaskReading {
  serviceID: string;
  cpus?: number | undefined;
  memory_bytes?: number | undefined;
  /** The counter behind `cpus`, and the process that it belongs to. */
  cpu_seconds?: number | undefined;
  pid?: number;
}

/** A task that waits for its first health check uses resources too. */
export const usesResources = ({ Status }: Task) => Status?.State === 'running' || Status?.State === 'starting';

/** `tasks`: those of the node at `time`, in any state. */
export function toNodeReading(
  time: PollTime,
  tasks: readonly Task[],
  received: NodeUsageReport | undefined,
  previous: NodeReading | undefined,
): NodeReading {
  const active = tasks.filter(usesResources);
  if (received === undefined)
    return { ...time, tasks: new Map(active.map(({ ID, ServiceID }) => [ID, { serviceID: ServiceID }])) };
  const { Containers, ...report } = received;
  // The node's time and CPU counter go back when it reboots.
  const before = previous?.report;
  const isContinued = before !== undefined && report.Time > before.Time && report.CPUSeconds >= before.CPUSeconds;
  const span_s = isContinued ? report.Time - before.Time : 0;
  const usage = usageByTask(active, Containers);
  const readings = new Map<string, TaskReading>();
  for (const task of active) {
    const { CPUSeconds: cpu_seconds, MemoryBytes: memory_bytes } = usage.get(task.ID) ?? {};
    const from_s = isContinued ? previousCpuSeconds(task, previous!) : undefined;
    const cpus =
      from_s === undefined || cpu_seconds === undefined ? undefined : counterIncrease(from_s, cpu_seconds) / span_s;
    readings.set(task.ID, { serviceID: task.ServiceID, cpus, memory_bytes, cpu_seconds, pid: containerOf(task).PID });
  }
  if (!isContinued) return { ...time, report, tasks: readings };
  // Their last CPU time is gone with their control groups.
  for (const task of tasks)
    if (hasEndedSince(task, previous!)) readings.set(task.ID, { serviceID: task.ServiceID, memory_bytes: 0 });
  const cpus = (report.CPUSeconds - before.CPUSeconds) / span_s;
  return { ...time, report, cpus, tasks: readings, traffic: trafficRates(before.Traffic, report.Traffic, span_s) };
}

function previousCpuSeconds(task: Task, previous: NodeReading): number | undefined {
  const known = previous.tasks.get(task.ID);
  if (known !== undefined) return known.pid === containerOf(task).PID ? known.cpu_seconds : undefined;
  // By the index alone an old task would be new to a manager that catches up, and by the time alone to one whose clock is behind.
  return task.CreatedIndex > previous.index && Date.parse(task.CreatedAt) >= previous.at_ms ? 0 : undefined;
}

function hasEndedSince(task: Task, previous: NodeReading): boolean {
  const { State = '', AppliedAt = '' } = task.Status ?? {};
  return isFinal(State) && containerOf(task).ID !== '' && Date.parse(AppliedAt) > previous.at_ms;
}

type Totals = TrafficTotals | null | undefined;

function trafficRates(before: Totals, now: Totals, span_s: number): Map<string, TrafficCounts> | undefined {
  if (!before || !now || before.Since !== now.Since) return undefined;
  const earlier = new Map(before.Services.map((total) => [total.ServiceID, total]));
  return new Map(
    now.Services.map((total) => {
      const increase = addTraffic(noTraffic(), total);
      const from = earlier.get(total.ServiceID);
      if (from?.Since === total.Since) addTraffic(increase, from, -1);
      return [total.ServiceID, addTraffic(noTraffic(), increase, 1 / span_s)];
    }),
  );
}
