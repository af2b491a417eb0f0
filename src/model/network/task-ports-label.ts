import { overriding } from '../defaults/table.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

export const taskPortsLabel = labelRow('shoal.task-ports', oneOf('closed', 'open'), {
  on: 'cluster',
  ...overriding('task-ports'),
  help: 'Whether new tasks are reachable only at published ports ("closed"), or also at a port from 32768 up ("open")',
  guide: 'upgrade.md#adopt-the-new-defaults',
  level: 5,
});
