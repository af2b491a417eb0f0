import { overriding } from '../defaults/table.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

export const rollbackTargetLabel = labelRow('shoal.rollback.target', oneOf('working', 'previous'), {
  on: 'cluster',
  ...overriding('rollback-target'),
  help: 'Whether rollbacks of services and stacks skip versions that failed ("working") or not ("previous")',
  guide: '../reference/deployments.md#service-rollbacks',
  level: 5,
});
