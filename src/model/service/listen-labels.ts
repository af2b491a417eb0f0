import { labelRow } from '../labels/label-row.js';
import { durationFrom, oneOf } from '../labels/label-values.js';

const shared = { guide: 'zero-downtime.md#readiness-without-a-health-check' };

export const listenLabels = {
  mode: labelRow('shoal.listen', oneOf('auto', 'required', 'off'), {
    ...shared,
    flag: 'listen-check',
    help: 'Whether traffic and updates wait until a task listens on its ports ("auto", "required", "off")',
    default: 'auto',
  }),
  timeout: labelRow('shoal.listen.timeout', durationFrom('1s'), {
    ...shared,
    flag: 'listen-timeout',
    help: "How long an update waits for a new task to listen on the ports of the old tasks, and a project's task may take to become healthy",
    default: '5m',
  }),
};
