import { labelRow } from '../../../model/labels/label-row.js';
import { oneOf } from '../../../model/labels/label-values.js';
import { leaseByLabels_ms } from '../../../model/service/lease-labels.js';
import { serviceMode } from '../../../model/service/service-mode.js';
import type { ServiceSpec } from '../../../model/types.js';
import { formatDuration } from '../../../model/units.js';
import { failoverLabelName } from '../../../model/volume/failover.js';
import { durationBetween, volumeDataLabels } from '../labels.js';

/** Besides the lease: until a node is taken for lost, and the leader's margin. */
const noticing_ms = 15_000;

const maxLoss = labelRow('shoal.volume.max-loss', durationBetween('30s', '336h'), {
  flag: 'volume-max-loss',
  help: 'Maximum data loss that automatic failover accepts, as a duration',
  default: '15m',
  guide: 'failover.md#set-up-automatic-failover',
  main: failoverLabelName,
});

function conflictOfFailover(value: string, { Mode, Labels }: ServiceSpec): string | undefined {
  if (value !== 'auto') return undefined;
  const { copies, interval } = volumeDataLabels;
  if (serviceMode(Mode) !== 'replicated') return `needs the mode replicated; this service is ${serviceMode(Mode)}`;
  if (copies.read(Labels) === 0) return `needs a standby copy to fail over to: add ${copies}=1`;
  const least_ms = interval.read(Labels) + leaseByLabels_ms(Labels)! + noticing_ms;
  if (maxLoss.read(Labels) >= least_ms) return undefined;
  return `needs a ${maxLoss} of at least ${formatDuration(least_ms * 1e6)}, or a shorter ${interval}: a copy can be that old when the lease has expired`;
}

export const failoverLabels = {
  failover: labelRow(failoverLabelName, oneOf('manual', 'auto'), {
    flag: 'volume-failover',
    help: 'Failover mode: "auto" promotes a standby copy when the node with the volumes is lost, and runs the tasks under a lease',
    default: 'manual',
    guide: 'failover.md#set-up-automatic-failover',
    conflict: conflictOfFailover,
  }),
  maxLoss,
};
