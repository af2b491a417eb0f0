import { isIngressPort } from '../../model/service/published-ports.js';
import { serviceMode } from '../../model/service/service-mode.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import type { ServiceSpec } from '../../model/types.js';
import { parseBytes, parseDuration } from '../../model/units.js';
import { checkLabelGroup, checkRange, fail, quotedValue } from '../../model/validate/check.js';
import { isAutoscaled, type ScaleMetric, scaleLabels, scaleMetrics } from './labels.js';

/** How a service's number of replicas follows its load. */
export interface ScalePolicy {
  min: number;
  max: number;
  /** What one replica is to carry: processors, bytes, requests a second, open connections. */
  targets: ReadonlyMap<ScaleMetric, number>;
  /** Replicas are removed when they were not needed for this long. */
  downDelay_ms: number;
  /** Processor time and memory of a task do not count for this long after it began to run. */
  warmup_ms: number;
}

/** Replicas are added above this multiple of a target, and removed below the target itself: so a load near it changes nothing. */
export const scaleUpFactor = 1.1;

/** The policy that a spec's labels ask for. A malformed one, which a former version may have stored, is none. */
export function scalePolicyOf(spec: ServiceSpec | null): ScalePolicy | undefined {
  if (spec === null || !isAutoscaled(spec.Labels)) return undefined;
  try {
    return parsePolicy('', spec);
  } catch {
    return undefined;
  }
}

export const replicasOf = (spec: ServiceSpec | null) => spec?.Mode?.Replicated?.Replicas ?? 1;

export const withinRange = ({ min, max }: ScalePolicy, replicas: number) => Math.min(max, Math.max(min, replicas));

/** An autoscaled spec with as many replicas as its range allows of these; any other as it is. */
export function scaledTo(spec: ServiceSpec, replicas: number): ServiceSpec {
  const policy = scalePolicyOf(spec);
  if (policy === undefined || spec.Mode === null) return spec;
  return {
    ...spec,
    Mode: { ...spec.Mode, Replicated: { ...spec.Mode.Replicated, Replicas: withinRange(policy, replicas) } },
  };
}

const pathOf = (where: string, label: string) => `${where}[${quotedValue(label)}]`;

/** Throws `invalid-argument` on a label `shoal.scale…` that is unknown, has a wrong value, or cannot take effect. */
export function validateScaling(where: string, spec: ServiceSpec, replicas_max: number): void {
  if (!checkLabelGroup(where, spec.Labels, scaleLabels, scaleLabels.max)) return;
  checkRange(pathOf(where, scaleLabels.max), parsePolicy(where, spec).max, 1, replicas_max);
}

function parsePolicy(where: string, spec: ServiceSpec): ScalePolicy {
  const refuse = (option: keyof typeof scaleLabels, why: string) => fail(pathOf(where, scaleLabels[option]), why);
  const read = (option: keyof typeof scaleLabels) => readLabel(where, spec, option);
  const mode = serviceMode(spec.Mode);
  if (mode !== 'replicated') refuse('max', `needs the mode replicated and no schedule; this service is ${mode}`);
  if (spec.Labels['swarm.cronjob.schedule'] !== undefined) refuse('max', 'needs a service without a schedule');
  const [min = 1, max = 1] = [read('min'), read('max')];
  if (min > max) refuse('min', `${min} is more than ${scaleLabels.max}; expected 0 to ${max}`);
  const targets = new Map<ScaleMetric, number>();
  for (const metric of scaleMetrics) {
    const target = read(metric);
    if (target !== undefined) targets.set(metric, target);
  }
  if (targets.size === 0 && max > Math.max(min, 1)) {
    refuse('max', `needs a target; expected one of ${scaleMetrics.map((metric) => scaleLabels[metric]).join(', ')}`);
  }
  const ofTraffic = min === 0 ? 'min' : (['requests', 'connections'] as const).find((metric) => targets.has(metric));
  if (ofTraffic !== undefined && !isBalanced(spec)) {
    refuse(
      ofTraffic,
      'needs clients that pass the balancer; expected a port published in ingress mode, or a network with endpoint mode vip',
    );
  }
  return { min, max, targets, downDelay_ms: read('downDelay') ?? 300_000, warmup_ms: read('warmup') ?? 30_000 };
}

function isBalanced(spec: ServiceSpec): boolean {
  const { EndpointSpec } = spec;
  if (EndpointSpec?.Ports.some(isIngressPort)) return true;
  const networks = networkAttachmentsOf(spec);
  return EndpointSpec?.Mode !== 'dnsrr' && networks.some(({ Target }) => !['host', 'bridge', 'none'].includes(Target));
}

interface ValueForm {
  /** NaN, or an exception, for a text of another form. */
  parse: (text: string) => number;
  least: number;
  expected: string;
  /** What a percentage is of. */
  resource?: { field: 'NanoCPUs' | 'MemoryBytes'; unit: number };
}

const whole = (text: string) => (/^(?:0|[1-9]\d*)$/.test(text) ? Number(text) : Number.NaN);
const decimal = (text: string) => (/^\d*\.?\d+$/.test(text) ? Number(text) : Number.NaN);
const milliseconds = (text: string) => parseDuration(text) / 1e6;

const forms: Readonly<Record<keyof typeof scaleLabels, ValueForm>> = {
  min: { parse: whole, least: 0, expected: 'a whole number, 0 or more' },
  max: { parse: whole, least: 1, expected: 'a whole number, 1 or more' },
  cpu: {
    parse: decimal,
    least: 0.001,
    expected: 'processors for each replica such as 0.5, at least 0.001, or a percentage such as 70%',
    resource: { field: 'NanoCPUs', unit: 1e9 },
  },
  memory: {
    parse: parseBytes,
    least: 1024 ** 2,
    expected: 'a size for each replica such as 512M, at least 1M, or a percentage such as 70%',
    resource: { field: 'MemoryBytes', unit: 1 },
  },
  requests: { parse: decimal, least: 0.1, expected: 'requests a second for each replica such as 100, at least 0.1' },
  connections: { parse: whole, least: 1, expected: 'open connections for each replica, a whole number, 1 or more' },
  downDelay: { parse: milliseconds, least: 5_000, expected: 'a duration such as 5m, at least 5s' },
  warmup: { parse: milliseconds, least: 0, expected: 'a duration such as 30s, or 0s' },
};

/** Undefined without the label. */
function readLabel(where: string, spec: ServiceSpec, option: keyof typeof scaleLabels): number | undefined {
  const text = spec.Labels[scaleLabels[option]];
  if (text === undefined) return undefined;
  const { parse, least, expected, resource } = forms[option];
  const refuse = (why: string) => fail(pathOf(where, scaleLabels[option]), `${quotedValue(text)} ${why}`);
  const { Reservations, Limits } = spec.TaskTemplate?.Resources ?? {};
  const [reserved, limit] = [Reservations, Limits].map(
    (one) => resource && Number(one?.[resource.field] ?? 0) / resource.unit,
  );
  let value = Number.NaN;
  if (resource !== undefined && text.endsWith('%')) {
    const base = reserved || limit || refuse(`needs a reservation or a limit of ${option}; set one, or give an amount`);
    value = (decimal(text.slice(0, -1)) / 100) * base;
  } else {
    try {
      value = parse(text);
    } catch {} // refused below, with what is allowed
  }
  if (!Number.isFinite(value) || value < least) refuse(`is not valid; expected ${expected}`);
  if (limit && value * scaleUpFactor >= limit)
    refuse(`would never add a replica; expected at most 90% of the service's limit of ${option}`);
  return value;
}
