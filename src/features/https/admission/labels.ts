import { overriding } from '../../../model/defaults/table.js';
import { levelOf } from '../../../model/feature-level.js';
import { labelRow } from '../../../model/labels/label-row.js';
import { integerFrom, oneOf } from '../../../model/labels/label-values.js';

export const breakingChangesLabel = labelRow('shoal.http.breaking-changes', oneOf('refuse', 'allow'), {
  on: 'cluster',
  ...overriding('http-breaking-changes'),
  help: 'What to do with a change that would take a working HTTP route down ("refuse" or "allow")',
  guide: '../reference/https.md#routes',
  level: levelOf('http-proxy-options'),
});

export const ordersPerTokenLabel = labelRow('shoal.http.orders-per-token', integerFrom(0, 10_000), {
  on: 'cluster',
  flag: 'http-orders-per-token',
  default: '20',
  help: 'Maximum number of new ACME certificates per week for each access token without the admin role (0: no limit)',
  guide: 'https.md',
  level: levelOf('http-proxy-options'),
});
