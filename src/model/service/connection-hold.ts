import { clusterSetting } from '../labels/cluster-setting.js';
import { type LabelMap, labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';
import type { Cluster } from '../types.js';
import { parseDuration } from '../units.js';

/** How long any client waits for a task, also for one that starts on demand. Linux gives up a connect soon after. */
export const hold_ms_max = 120_000;

const holdTime = expecting('a duration from 0s to 2m', (text) => {
  const time_ms = Math.ceil(parseDuration(text) / 1e6);
  return time_ms >= 0 && time_ms <= hold_ms_max ? time_ms : undefined;
});

const shared = { flag: 'connection-hold', guide: 'zero-downtime.md' };

export const holdLabels = {
  service: labelRow('shoal.lb.hold', holdTime, {
    ...shared,
    help: "How long to hold requests and new connections while the last running task is replaced; 0s refuses them (default: the cluster's setting)",
    example: '30s',
  }),
  cluster: labelRow('shoal.lb.default-hold', holdTime, {
    ...shared,
    on: 'cluster',
    help: "How long to hold requests and new connections while a service's last running task is replaced",
    default: '2m',
  }),
};

/** For a service with these labels; 0 if its clients are not held. */
export function holdTime_ms(labels: LabelMap | undefined, cluster: Cluster | undefined): number {
  return holdLabels.service.read(labels) ?? clusterSetting(holdLabels.cluster, cluster);
}
