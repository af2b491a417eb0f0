import { countsTraffic, labelGroup, labelRow } from '../labels/label-row.js';
import { durationFrom, integerFrom, numberLike, oneOf } from '../labels/label-values.js';
import { serviceMode } from './service-mode.js';

const wholePercentage = numberLike(/^\d+%?$/, 0, 100, 'a whole percentage from 0% to 100%');
const percentage = numberLike(/^\d*\.?\d+%$/, 0, 100, 'a percentage from 0% to 100%, such as 0.5%');

/** The labels by which an update tries a few tasks before it replaces the others. */
export const canaryLabels = labelGroup('replicas', {
  replicas: labelRow('shoal.canary.replicas', integerFrom(0, 100), {
    flag: 'canary-replicas',
    help: 'Tasks of an update that must prove themselves before the others are replaced',
    example: '1',
    guide: 'canaries.md',
    level: 3,
    traffic: countsTraffic,
    conflict: (_, { Mode }) =>
      serviceMode(Mode) === 'replicated'
        ? undefined
        : `needs the mode replicated; this service is ${serviceMode(Mode)}`,
  }),
  share: labelRow('shoal.canary.share', wholePercentage, {
    flag: 'canary-share',
    help: 'Share of new connections that the canaries get',
    default: '10%',
  }),
  // Nodes are asked for their counts every two seconds, so less than five would judge nothing.
  duration: labelRow('shoal.canary.duration', durationFrom('5s'), {
    flag: 'canary-duration',
    help: 'How long canaries are observed',
    default: '1m',
  }),
  tolerance: labelRow('shoal.canary.tolerance', percentage, {
    flag: 'canary-tolerance',
    help: 'How many more of their requests canaries may fail than the other tasks',
    default: '1%',
  }),
  minRequests: labelRow('shoal.canary.min-requests', integerFrom(0), {
    flag: 'canary-min-requests',
    help: 'Requests that canaries must have had to pass; if not set, those of a busy service need one in clusters created by 0.4.0 or later',
    default: '0',
  }),
  promote: labelRow('shoal.canary.promote', oneOf('auto', 'manual'), {
    flag: 'canary-promote',
    help: 'Whether the update goes on by itself once canaries have passed ("auto", "manual")',
    default: 'auto',
  }),
});
