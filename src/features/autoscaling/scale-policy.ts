import { usesGroup } from '../../model/labels/label-row.js';
import { isAutoscaled } from '../../model/service/autoscaling.js';
import type { ServiceSpec } from '../../model/types.js';
import { type ScaleMetric, scaleLabels, scaleMetrics } from './labels.js';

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

/** The policy that a spec's labels ask for. A malformed one is none. */
export function scalePolicyOf(spec: ServiceSpec | null): ScalePolicy | undefined {
  if (spec === null || !isAutoscaled(spec.Labels) || !usesGroup(scaleLabels, spec)) return undefined;
  const targets = new Map<ScaleMetric, number>();
  for (const metric of scaleMetrics) {
    const target = scaleLabels[metric].read(spec.Labels);
    if (target !== undefined) targets.set(metric, typeof target === 'number' ? target : target(spec));
  }
  return {
    min: scaleLabels.min.read(spec.Labels),
    max: scaleLabels.max.read(spec.Labels)!,
    targets,
    downDelay_ms: scaleLabels.downDelay.read(spec.Labels),
    warmup_ms: scaleLabels.warmup.read(spec.Labels),
  };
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

export const usesTraffic = ({ min, targets }: ScalePolicy): boolean =>
  min === 0 || targets.has('requests') || targets.has('connections');

export const hasResourceTarget = ({ targets }: ScalePolicy): boolean => targets.has('cpu') || targets.has('memory');
