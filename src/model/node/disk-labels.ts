import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

const onCluster = { on: 'cluster', guide: 'disks-and-engines.md', level: 5 } as const;

export const diskLabels = {
  imageExpiry: labelRow('shoal.image-expiry', oneOf('all', 'builds'), {
    ...onCluster,
    flag: 'image-expiry',
    help: 'What nodes remove once nothing needs it: only images that the cluster built or copied ("builds"), or also its pulled images and build cache ("all")',
    default: 'builds',
    inNewClusters: 'all',
  }),
  logRotation: labelRow('shoal.log-rotation', oneOf('on', 'off'), {
    ...onCluster,
    flag: 'log-rotation',
    help: 'Whether the logs of new tasks are rotated, unless the service or the engine has its own log setting ("on" or "off")',
    default: 'off',
    inNewClusters: 'on',
  }),
};
