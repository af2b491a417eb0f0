import { countsTraffic, labelGroup, labelRow } from '../labels/label-row.js';
import { durationFrom, integerFrom, numberLike, oneOf } from '../labels/label-values.js';
import { serviceMode } from './service-mode.js';

const wholePercentage = numberLike(/^\d+%?$/, 0, 100, 'a whole percentage from 0% to 100%');
const percentage = numberLike(/^\d*\.?\d+%$/, 0, 100, 'a percentage from 0% to 100%, such as 0.5%');

/** The labels by which an update tries a few tasks before it replaces the others. */
export const canaryLabels = labelGroup('replicas', {
  replicas: labelRow('shoal.canary.replicas', integerFrom(0, 100), {
    flag: 'canary-replicas',
    help: 'Number of tasks to update first and observe as canaries, before the rest are updated',
    example: '1',
    guide: 'canaries.md',
    traffic: countsTraffic,
    conflict: (_, { Mode }) =>
      serviceMode(Mode) === 'replicated'
        ? undefined
        : `needs the mode replicated; this service is ${serviceMode(Mode)}`,
  }),
  share: labelRow('shoal.canary.share', wholePercentage, {
    flag: 'canary-share',
    help: 'Percentage of traffic to send to the canaries: requests at HTTP routes, new connections elsewhere',
    default: '10%',
  }),
  // Nodes are asked for their counts every two seconds, so less than five would judge nothing.
  duration: labelRow('shoal.canary.duration', durationFrom('5s'), {
    flag: 'canary-duration',
    help: 'How long to observe the canaries',
    default: '1m',
  }),
  tolerance: labelRow('shoal.canary.tolerance', percentage, {
    flag: 'canary-tolerance',
    help: 'How far the error rate of the canaries may exceed the error rate of the other tasks',
    default: '1%',
  }),
  minRequests: labelRow('shoal.canary.min-requests', integerFrom(0), {
    flag: 'canary-min-requests',
    help: 'Minimum number of requests that the canaries must receive to pass; if unset, a busy service needs 1',
    example: '0',
  }),
  promote: labelRow('shoal.canary.promote', oneOf('auto', 'manual'), {
    flag: 'canary-promote',
    help: 'Continue the update when the canaries pass ("auto"), or wait for "shoal service promote" ("manual")',
    default: 'auto',
  }),
});
