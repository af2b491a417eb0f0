import { type LabelRow, labelRow } from '../../model/labels/label-row.js';
import { oneOf } from '../../model/labels/label-values.js';

const row = (description: Pick<LabelRow, 'help' | 'flag'> & { on?: 'cluster' }) =>
  labelRow('shoal.rebalance', oneOf('on', 'off'), {
    default: 'on',
    guide: 'placement.md#rebalance-tasks-after-adding-a-node',
    ...description,
  });

export const rebalancingLabels = {
  service: row({ help: 'Set to "off" to exclude the service from rebalancing when nodes join or return' }),
  cluster: row({
    on: 'cluster',
    flag: 'rebalance',
    help: 'Rebalance tasks onto nodes that join or return ("on", "off")',
  }),
};
