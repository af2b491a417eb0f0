import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

const onCluster = { on: 'cluster', guide: 'troubleshooting.md#a-node-runs-out-of-disk-space' } as const;

export const diskLabels = {
  imageExpiry: labelRow('shoal.image-expiry', oneOf('all', 'builds'), {
    ...onCluster,
    flag: 'image-expiry',
    default: 'all',
    help: 'Unused images that nodes remove automatically: only images that the cluster built or copied ("builds"), or also images that it pulled and its build cache ("all")',
  }),
  logRotation: labelRow('shoal.log-rotation', oneOf('on', 'off'), {
    ...onCluster,
    flag: 'log-rotation',
    default: 'on',
    help: 'Rotate the logs of new tasks, unless the service or the engine has its own log setting ("on" or "off")',
  }),
  logArchive: labelRow('shoal.log-archive', oneOf('on', 'off'), {
    ...onCluster,
    flag: 'log-archive',
    default: 'on',
    level: 7,
    help: 'Keep the logs of ended tasks, and an HTTP access log with client addresses, on each node for 7 days in at most 512 MiB ("on" or "off")',
  }),
};
