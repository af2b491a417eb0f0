import type { Flag, FlagValues } from '../../cli/base/command-line/flag.js';
import { applyLabelFlags, shoalLabelFlag } from '../../cli/service/flags/label-flags.js';
import type { ServiceSpec } from '../../model/api-types.js';
import { scaleLabels } from './labels.js';

/** One for each label of autoscaling. */
export const scaleFlags: Readonly<Record<keyof typeof scaleLabels, Flag<string>>> = {
  min: shoalLabelFlag('scale-min', 'Fewest replicas of autoscaling; 0 stops the service while it has no clients', {
    defaultText: '1',
  }),
  max: shoalLabelFlag('scale-max', 'Scale by load, up to this many replicas; "" turns autoscaling off'),
  cpu: shoalLabelFlag('scale-cpu', 'Target of CPUs for each replica, such as "0.5" or "70%"'),
  memory: shoalLabelFlag('scale-memory', 'Target of memory for each replica, such as "512M" or "70%"'),
  requests: shoalLabelFlag('scale-requests', 'Target of requests a second for each replica'),
  connections: shoalLabelFlag('scale-connections', 'Target of open connections for each replica'),
  downDelay: shoalLabelFlag('scale-down-delay', 'Remove replicas that were not needed for this long', {
    defaultText: '5m',
  }),
  warmup: shoalLabelFlag('scale-warmup', 'Ignore CPU and memory of a new task for this long', { defaultText: '30s' }),
};

export function applyAutoscaling(spec: ServiceSpec, values: FlagValues): void {
  applyLabelFlags(spec, values, scaleFlags, scaleLabels, 'max');
}
