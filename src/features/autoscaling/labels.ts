import type { LabelMap } from '../../model/labels/label-row.js';
import { countsTraffic, labelGroup, labelRow, type TrafficOptions } from '../../model/labels/label-row.js';
import { durationFrom, integerFrom, numberLike } from '../../model/labels/label-values.js';
import { isAutoscaled, scaleLabelNames } from '../../model/service/autoscaling.js';
import { isIngressPort } from '../../model/service/published-ports.js';
import { hasSchedule } from '../../model/service/schedule-labels.js';
import { serviceMode, tasksMax } from '../../model/service/service-mode.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import type { ServiceSpec } from '../../model/types.js';
import { cpuTarget, memoryTarget } from './resource-targets.js';

/** What a target can be set for. */
export const scaleMetrics = ['cpu', 'memory', 'requests', 'connections'] as const;
export type ScaleMetric = (typeof scaleMetrics)[number];

const requestRate = numberLike(
  /^\d*\.?\d+$/,
  0.1,
  Number.MAX_VALUE,
  'requests per second per replica such as 100, at least 0.1',
);

/** The labels by which a service's number of replicas follows its load. */
export const scaleLabels = labelGroup('max', {
  min: labelRow(scaleLabelNames.min, integerFrom(0), {
    flag: 'scale-min',
    help: 'Minimum number of replicas for autoscaling; 0 stops the service while it has no clients',
    default: '1',
    conflict: minConflict,
    traffic: startsOnDemand,
  }),
  max: labelRow(scaleLabelNames.max, integerFrom(1), {
    flag: 'scale-max',
    help: 'Enable autoscaling with this maximum number of replicas; "" turns autoscaling off',
    example: '10',
    guide: 'autoscaling.md',
    conflict: maxConflict,
  }),
  cpu: labelRow('shoal.scale.cpu', cpuTarget.parse, {
    flag: 'scale-cpu',
    help: 'Autoscaling target for CPU usage per replica, such as "0.5" or "70%"',
    example: '0.5',
    conflict: cpuTarget.conflict,
  }),
  memory: labelRow('shoal.scale.memory', memoryTarget.parse, {
    flag: 'scale-memory',
    help: 'Autoscaling target for memory usage per replica, such as "512M" or "70%"',
    example: '512M',
    conflict: memoryTarget.conflict,
  }),
  requests: labelRow(scaleLabelNames.requests, requestRate, {
    flag: 'scale-requests',
    help: 'Autoscaling target for requests per second per replica',
    example: '100',
    conflict: balancerConflict,
    traffic: countsTraffic,
  }),
  connections: labelRow('shoal.scale.connections', integerFrom(1), {
    flag: 'scale-connections',
    help: 'Autoscaling target for open connections per replica',
    example: '100',
    conflict: balancerConflict,
    traffic: countsTraffic,
  }),
  downDelay: labelRow('shoal.scale.down-delay', durationFrom('5s'), {
    flag: 'scale-down-delay',
    help: 'How long the load must stay low before autoscaling removes replicas',
    default: '5m',
  }),
  warmup: labelRow('shoal.scale.warmup', durationFrom('0s', 'a duration such as 30s, or 0s'), {
    flag: 'scale-warmup',
    help: 'How long autoscaling ignores the CPU and memory usage of a new task',
    default: '30s',
  }),
});

function startsOnDemand(labels: LabelMap): TrafficOptions | undefined {
  const mayStop = isAutoscaled(labels) && scaleLabels.min.read(labels) === 0;
  return mayStop ? { CountsTraffic: true, StartsOnDemand: true } : undefined;
}

function minConflict(min: number, spec: ServiceSpec): string | undefined {
  const max = scaleLabels.max.read(spec.Labels) ?? 1;
  if (min > max) return `${min} is more than ${scaleLabels.max}; expected 0 to ${max}`;
  return min === 0 ? balancerConflict(min, spec) : undefined;
}

function maxConflict(max: number, { Mode, Labels }: ServiceSpec): string | undefined {
  const mode = serviceMode(Mode);
  if (mode !== 'replicated') return `needs the mode replicated and no schedule; this service is ${mode}`;
  if (hasSchedule(Labels)) return 'needs a service without a schedule';
  if (max > tasksMax) return `${max} is not from 1 to ${tasksMax}`;
  const targets = scaleMetrics.map((metric) => scaleLabels[metric].name);
  if (max <= Math.max(scaleLabels.min.read(Labels), 1) || targets.some((name) => name in Labels)) return undefined;
  return `needs a target; expected one of ${targets.join(', ')}`;
}

/** Whether those of Traefik count is the cluster's choice, which may change at any time. */
const hasRouteLabels = ({ Labels, TaskTemplate }: ServiceSpec) =>
  Object.keys({ ...Labels, ...TaskTemplate?.ContainerSpec?.Labels }).some((name) =>
    /^(?:shoal\.http|traefik\.http\.routers)\./i.test(name),
  );

function balancerConflict(_: number, spec: ServiceSpec): string | undefined {
  const { EndpointSpec } = spec;
  const hasNetwork = networkAttachmentsOf(spec).some(({ Target }) => !['host', 'bridge', 'none'].includes(Target));
  if (hasRouteLabels(spec)) return undefined;
  if (EndpointSpec?.Ports.some(isIngressPort) || (EndpointSpec?.Mode !== 'dnsrr' && hasNetwork)) return undefined;
  return 'needs clients that connect through the load balancer; expected a port published in ingress mode, an HTTP route, or a network with endpoint mode vip';
}

/** For people: "1 to 10", and "cpu 70%, requests 100". */
export function describeScaleLabels(labels: LabelMap): { range: string; targets: string } {
  const given = scaleMetrics.filter((metric) => labels[scaleLabels[metric].name] !== undefined);
  return {
    range: `${scaleLabels.min.read(labels)} to ${labels[scaleLabels.max.name]}`,
    targets: given.map((metric) => `${metric} ${labels[scaleLabels[metric].name]}`).join(', '),
  };
}
