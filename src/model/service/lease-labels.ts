import { type LabelMap, labelGroup, labelRow } from '../labels/label-row.js';
import { expecting, parseTruth } from '../labels/label-values.js';
import { parseDuration } from '../units.js';
import { failoverLabelName, failsOver } from '../volume/failover.js';
import { serviceMode } from './service-mode.js';

/** In milliseconds. A shorter lease would not outlast an election. */
const leaseDuration = expecting('a duration from 5s to 1h', (text) => {
  const duration_ms = Math.round(parseDuration(text) / 1e6);
  return duration_ms >= 5_000 && duration_ms <= 3_600_000 ? duration_ms : undefined;
});

/** The labels by which a slot never runs twice. */
export const leaseLabels = labelGroup('atMostOne', {
  atMostOne: labelRow('shoal.at-most-one', parseTruth, {
    flag: 'at-most-one',
    kind: '',
    help: 'Never run two instances of a replica: a node that loses contact with the managers kills its task before the replacement starts',
    guide: 'failover.md#prevent-split-brain-with-at-most-one',
    conflict(isOn, { Mode, Labels }) {
      if (!isOn) return failsOver(Labels) ? `cannot be combined with ${failoverLabelName}=auto` : undefined;
      const mode = serviceMode(Mode);
      return mode === 'replicated' ? undefined : `needs the mode replicated; this service is ${mode}`;
    },
  }),
  lease: labelRow('shoal.at-most-one.lease', leaseDuration, {
    flag: 'at-most-one-lease',
    help: 'How long an at-most-one task keeps running without contact with a quorum of managers',
    default: '15s',
    otherMain: failoverLabelName,
  }),
});

/** The lease that tasks of a service with these labels need; undefined if they need none. */
export function leaseByLabels_ms(labels: LabelMap): number | undefined {
  return leaseLabels.atMostOne.read(labels) || failsOver(labels) ? leaseLabels.lease.read(labels) : undefined;
}

/** The label by which they need it. */
export const leaseLabelOf = (labels: LabelMap | undefined): string =>
  failsOver(labels) ? failoverLabelName : leaseLabels.atMostOne.name;
