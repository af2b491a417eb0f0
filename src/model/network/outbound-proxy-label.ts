import { overriding } from '../defaults/table.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

export const outboundProxyLabel = labelRow('shoal.outbound-proxy', oneOf('environment', 'off'), {
  on: 'cluster',
  ...overriding('outbound-proxy'),
  help: 'Use each daemon\'s HTTP_PROXY, HTTPS_PROXY and NO_PROXY variables for outbound requests ("environment", "off")',
  guide: '../reference/networking.md#outbound-proxy',
  level: 5,
});
