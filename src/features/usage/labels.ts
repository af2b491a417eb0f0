import { countsTraffic, type LabelRow, labelRow } from '../../model/labels/label-row.js';
import { oneOf } from '../../model/labels/label-values.js';

const countRequests: LabelRow<'on' | 'off', never> = labelRow('shoal.lb.count-requests', oneOf('on', 'off'), {
  help: 'Count requests at published ports and virtual IPs for "shoal top" and the dashboard, at some cost in throughput ("on", "off")',
  flag: 'count-requests',
  default: 'off',
  traffic: (labels) => (countRequests.read(labels) === 'on' ? countsTraffic() : undefined),
});

export const usageLabels = { countRequests };
