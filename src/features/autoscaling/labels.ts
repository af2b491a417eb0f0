import type { Route } from '../../model/types.js';
import { canaryLabels } from '../canaries/labels.js';

type Labels = Readonly<Record<string, string>>;

/** The labels by which a service's number of replicas follows its load. */
export const scaleLabels = {
  min: 'shoal.scale.min',
  max: 'shoal.scale.max',
  cpu: 'shoal.scale.cpu',
  memory: 'shoal.scale.memory',
  requests: 'shoal.scale.requests',
  connections: 'shoal.scale.connections',
  downDelay: 'shoal.scale.down-delay',
  warmup: 'shoal.scale.warmup',
} as const;

/** What a target can be set for. */
export const scaleMetrics = ['cpu', 'memory', 'requests', 'connections'] as const;
export type ScaleMetric = (typeof scaleMetrics)[number];

/** For people: "1 to 10", and "cpu 70%, requests 100". */
export function describeScaleLabels(labels: Labels): { range: string; targets: string } {
  const given = scaleMetrics.filter((metric) => labels[scaleLabels[metric]] !== undefined);
  return {
    range: `${labels[scaleLabels.min] ?? 1} to ${labels[scaleLabels.max]}`,
    targets: given.map((metric) => `${metric} ${labels[scaleLabels[metric]]}`).join(', '),
  };
}

/** Why a number of replicas that a user asks for has no effect. */
export const replicasFollowLoad = `the number of replicas follows the load; to set it, change the labels ${scaleLabels.min} and ${scaleLabels.max}`;

export function isAutoscaled(labels: Labels): boolean {
  return labels[scaleLabels.max] !== undefined;
}

const labelsThatNeedCounts = [scaleLabels.requests, scaleLabels.connections, canaryLabels.replicas];

/** What the nodes' balancers do for a service besides balancing; nothing for most. */
export function trafficOptions(labels: Labels): Pick<Route, 'CountsTraffic' | 'StartsOnDemand'> {
  if (isAutoscaled(labels) && labels[scaleLabels.min] === '0') return { CountsTraffic: true, StartsOnDemand: true };
  return labelsThatNeedCounts.some((name) => labels[name] !== undefined) ? { CountsTraffic: true } : {};
}
