import { labelRow } from '../../model/labels/label-row.js';
import { oneOf } from '../../model/labels/label-values.js';

const row = (description: { help: string; on?: 'cluster'; flag?: string }) =>
  labelRow('shoal.rebalance', oneOf('on', 'off'), {
    default: 'on',
    guide: 'services.md#even-out-nodes',
    ...description,
  });

export const rebalancingLabels = {
  service: row({ help: 'With "off", its tasks do not move to nodes that join or return' }),
  cluster: row({ on: 'cluster', flag: 'rebalance', help: 'Move tasks to nodes that join or return ("on", "off")' }),
};
