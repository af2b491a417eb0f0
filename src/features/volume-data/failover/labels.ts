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
  help: 'The leader does so only if it loses the writes of at most this time',
  default: '15m',
  guide: 'data.md',
  level: 4,
  main: failoverLabelName,
});

function conflictOfFailover(value: string, { Mode, Labels }: ServiceSpec): string | undefined {
  if (value !== 'auto') return undefined;
  const { copies, interval } = volumeDataLabels;
  if (serviceMode(Mode) !== 'replicated') return `needs the mode replicated; this service is ${serviceMode(Mode)}`;
  if (copies.read(Labels) === 0) return `needs a copy to continue from: add ${copies}=1`;
  const least_ms = interval.read(Labels) + leaseByLabels_ms(Labels)! + noticing_ms;
  if (maxLoss.read(Labels) >= least_ms) return undefined;
  return `needs a ${maxLoss} of at least ${formatDuration(least_ms * 1e6)}, or a shorter ${interval}: a copy can be that old when the lease has ended`;
}

export const failoverLabels = {
  failover: labelRow(failoverLabelName, oneOf('manual', 'auto'), {
    flag: 'volume-failover',
    help: 'With auto the leader continues from a copy when the node of its volumes is lost; its tasks then run under a lease',
    default: 'manual',
    guide: 'data.md',
    level: 4,
    conflict: conflictOfFailover,
  }),
  maxLoss,
};
