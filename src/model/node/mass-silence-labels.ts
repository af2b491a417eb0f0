import { labelRow } from '../labels/label-row.js';
import { durationFrom, expecting } from '../labels/label-values.js';

const shared = { on: 'cluster', guide: '../reference/failures.md#most-nodes-are-unreachable' } as const;
const example = '2030-01-31T12:00:00.000Z';

const startTime = expecting(`the time that "shoal status" shows, such as ${example}`, (text) =>
  new Date(text).toISOString() === text ? text : undefined,
);

export const massSilenceLabels = {
  period: labelRow('shoal.mass-silence.period', durationFrom('0s'), {
    ...shared,
    flag: 'mass-silence-period',
    default: '10m',
    help: 'Period over which tasks are gradually replaced when most nodes become unreachable together; nodes that return keep their tasks (0s disables both)',
  }),
  confirmed: labelRow('shoal.mass-silence.confirmed', startTime, {
    ...shared,
    flag: 'confirm-outage',
    help: 'Immediately replace all tasks of the nodes that became unreachable together at the given time, as shown by "shoal status"',
    example,
  }),
};
