import { overriding } from '../defaults/table.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

export const adaptiveHeartbeatLabel = labelRow('shoal.adaptive-heartbeat', oneOf('on', 'off'), {
  on: 'cluster',
  ...overriding('adaptive-heartbeat'),
  help: 'Let overloaded managers increase the heartbeat period in clusters of more than 64 nodes ("on" or "off")',
  guide: '../reference/sizing.md#overload',
  level: 5,
});
