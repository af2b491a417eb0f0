import { labelRow } from '../../../model/labels/label-row.js';
import { integerFrom } from '../../../model/labels/label-values.js';

export const ordersPerTokenLabel = labelRow('shoal.http.orders-per-token', integerFrom(0, 10_000), {
  on: 'cluster',
  flag: 'http-orders-per-token',
  default: '20',
  help: 'Maximum number of new ACME certificates per week for each access token without the admin role (0: no limit)',
  guide: 'https.md',
});
