import { labelRow } from '../labels/label-row.js';
import { durationFrom, expecting } from '../labels/label-values.js';

const shared = { on: 'cluster', guide: 'services.md#mass-silence', level: 5 } as const;
const example = '2030-01-31T12:00:00.000Z';

const startTime = expecting(`the time that "shoal status" shows, such as ${example}`, (text) =>
  new Date(text).toISOString() === text ? text : undefined,
);

export const massSilenceLabels = {
  period: labelRow('shoal.mass-silence.period', durationFrom('0s'), {
    ...shared,
    flag: 'mass-silence-period',
    help: 'When most nodes go silent at once, replace their tasks gradually over this time, and keep the tasks of nodes that return; 0s turns both off',
    default: '0s',
    inNewClusters: '10m',
  }),
  confirmed: labelRow('shoal.mass-silence.confirmed', startTime, {
    ...shared,
    flag: 'confirm-outage',
    help: 'Replace all tasks now of the nodes that went silent together at this time, which "shoal status" shows',
    example,
  }),
};
