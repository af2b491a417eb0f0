import { labelRow } from '../labels/label-row.js';
import { integerFrom } from '../labels/label-values.js';

const parsePort = integerFrom(1, 65_535);

export const exposeLabel = labelRow('shoal.expose', (text) => text.split(',').map((port) => parsePort(port.trim())), {
  help: 'TCP ports that the service exposes, like "expose" in a Compose file. An HTTP route without a port uses one of them',
  example: '3000',
  guide: '../reference/https.md#the-port-of-a-route',
});
