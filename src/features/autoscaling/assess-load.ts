import { rateWindow_ms, type ServiceLoad } from '../../manager/usage/service-load.js';
import type { Task } from '../../model/types.js';
import type { ScaleMetric } from './labels.js';
import { scaleUpFactor } from './resource-targets.js';
import { hasResourceTarget, type ScalePolicy, usesTraffic } from './scale-policy.js';

/** What the load of one moment says. */
export interface Assessment {
  /** The replicas that it calls for, whatever the policy's range. Where too little is known, no fewer than there are. */
  replicas: number;
  reason: string;
  /** Ids of nodes whose figures are needed, and missing. */
  silentNodes: readonly string[];
}

export interface ObservedService {
  policy: ScalePolicy;
  replicas: number;
  /** The tasks that run and are to. */
  running: readonly Task[];
  load: ServiceLoad;
}

const rounded = (value: number) => Number(value.toPrecision(3));
const amounts: Readonly<Record<ScaleMetric, (value: number) => string>> = {
  cpu: (value) => `${rounded(value)} CPUs`,
  memory: (value) => `${rounded(value / 1024 ** 2)} MiB of memory`,
  requests: (value) => `${rounded(value)} requests per second`,
  connections: (value) => `${rounded(value)} open connections`,
};

/**
 * Divides the service's whole load by what one replica is to carry. The sum does not depend on the number of replicas, as an average would: so
 * replicas that are still starting are not asked for a second time. Pure.
 */
export function assessLoad({ policy, replicas, running, load }: ObservedService, now: number): Assessment {
  const { targets } = policy;
  // A rate that includes any of the warm-up does not count.
  const warm = running.filter(
    ({ Status }) => now - Date.parse(Status?.RunningAt ?? '') >= policy.warmup_ms + rateWindow_ms,
  );
  const unread = hasResourceTarget(policy) ? warm.filter(({ ID }) => !load.usage.has(ID)) : [];
  const silentNodes = [
    ...new Set([...(usesTraffic(policy) ? load.silentNodes : []), ...unread.map(({ NodeID }) => NodeID)]),
  ];
  if (replicas === 0) return { replicas: load.isAwaited ? 1 : 0, reason: 'a client is waiting', silentNodes };

  const { needed, reason } = highestNeed(policy, warm, load);
  if (needed > replicas * scaleUpFactor) return { replicas: Math.ceil(needed), reason, silentNodes };

  const isKnown = silentNodes.length === 0 && !(targets.has('connections') && load.openConnections === undefined);
  // Tasks that are missing or overloaded show less than what clients ask for.
  const isServed = running.length > 0 && needed <= running.length && !load.isAwaited;
  const isUndercounted = targets.has('requests') && load.connectionsOnlyNodes.length > 0;
  if (!isKnown || isUndercounted || !isServed) return { replicas, reason, silentNodes };
  // The client for which a task was started may not have repeated its SYN yet.
  const hasClients = load.requestsPerSecond > 0 || load.openConnections !== 0 || warm.length === 0;
  if (policy.min === 0 && !hasClients && needed <= 1) return { replicas: 0, reason: 'no clients', silentNodes };
  // Each task that is warming up may be fully used.
  const atMost = needed + (hasResourceTarget(policy) ? running.length - warm.length : 0);
  return { replicas: Math.min(replicas, Math.max(1, Math.ceil(atMost))), reason, silentNodes };
}

/** By the target that calls for most replicas; a fraction. */
function highestNeed({ targets }: ScalePolicy, tasks: readonly Task[], load: ServiceLoad) {
  const used = tasks.flatMap(({ ID }) => load.usage.get(ID) ?? []);
  const totals: Record<ScaleMetric, number> = {
    cpu: used.reduce((sum, { cpus }) => sum + cpus, 0),
    memory: used.reduce((sum, { memory_bytes }) => sum + memory_bytes, 0),
    requests: load.requestsPerSecond,
    connections: load.openConnections ?? 0,
  };
  const needs = [...targets].map(([metric, target]) => ({
    needed: totals[metric] / target,
    reason: `${amounts[metric](totals[metric])}, with a target of ${amounts[metric](target)} for each replica`,
  }));
  return needs.sort((a, b) => b.needed - a.needed)[0] ?? { needed: 0, reason: '' };
}
