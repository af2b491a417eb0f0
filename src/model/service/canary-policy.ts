import { usesGroup } from '../labels/label-row.js';
import type { ServiceSpec } from '../types.js';
import { canaryLabels } from './canary-labels.js';

/** What the first tasks of an update have to prove. */
export interface CanaryPolicy {
  replicas: number;
  /** Of new connections, for all canaries together. */
  share_percent: number;
  duration_ms: number;
  /** How much larger their share of failed requests may be than that of the other tasks; from 0 to 1. */
  tolerance: number;
  minRequests: number;
  isManual: boolean;
}

/** Undefined without canaries. Malformed labels ask for none. */
export function canaryPolicyOf(spec: ServiceSpec | null): CanaryPolicy | undefined {
  const replicas = canaryLabels.replicas.read(spec?.Labels);
  if (!replicas || spec === null || !usesGroup(canaryLabels, spec)) return undefined;
  return {
    replicas,
    share_percent: canaryLabels.share.read(spec.Labels),
    duration_ms: canaryLabels.duration.read(spec.Labels),
    tolerance: canaryLabels.tolerance.read(spec.Labels) / 100,
    minRequests: canaryLabels.minRequests.read(spec.Labels) ?? 0,
    isManual: canaryLabels.promote.read(spec.Labels) === 'manual',
  };
}
