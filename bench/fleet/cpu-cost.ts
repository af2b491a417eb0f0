import { readFileSync } from 'node:fs';
import { machineSeconds, processSeconds } from '../cpu-time.js';

interface Process {
  pid?: number | undefined;
}

/** Processes of the fleet by role. */
export interface FleetProcesses {
  leader: readonly Process[];
  followers: readonly Process[];
  nodes: readonly Process[];
}

/** Processor seconds that each part took in a time of `seconds`, and that were idle or taken by other processes. */
export interface CPUCost {
  seconds: number;
  leader: number;
  followers: number;
  nodes: number;
  idle: number;
  others: number;
}

/** Measures while `work` is done. Roles are those at its start. */
export async function measureCost(parts: FleetProcesses, work: () => Promise<void>): Promise<CPUCost> {
  const now = () => ({
    leader: processSeconds(parts.leader),
    followers: processSeconds(parts.followers),
    nodes: processSeconds(parts.nodes),
    ...machineSeconds(),
  });
  const before = now();
  const began_ms = performance.now();
  await work();
  const seconds = (performance.now() - began_ms) / 1000;
  const after = now();
  const leader = after.leader - before.leader;
  const followers = after.followers - before.followers;
  const nodes = after.nodes - before.nodes;
  const others = after.busy - before.busy - leader - followers - nodes;
  return { seconds, leader, followers, nodes, idle: after.idle - before.idle, others: Math.max(0, others) };
}

/** As a row: seconds, processor seconds of each part, and of all together for each of `count` things in microseconds. */
export function costRow(what: string, cost: CPUCost, count?: number): string[] {
  const all = cost.leader + cost.followers + cost.nodes;
  const each = count === undefined ? '' : ((1e6 * all) / count).toFixed(0);
  const managers = count === undefined ? '' : ((1e6 * (cost.leader + cost.followers)) / count).toFixed(0);
  return [
    what,
    cost.seconds.toFixed(2),
    ...[cost.leader, cost.followers, cost.nodes, cost.others, cost.idle].map((one) => one.toFixed(1)),
    managers,
    each,
  ];
}

/** Resident memory in MB; in brackets the most it has been. */
export function memoryOf(pid: number): string {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const of = (field: string) => Math.round(Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1] ?? 0) / 1024);
  return `${of('VmRSS')} (${of('VmHWM')})`;
}
