import { labelRow, ownLabel } from '../../model/labels/label-row.js';
import { expecting } from '../../model/labels/label-values.js';
import { parseBytes } from '../../model/units.js';
import { copierLabel, copyLabel } from '../../model/volume/copies.js';

const bytesPerSecond = expecting('a size such as 50M, at least 64K; or 0 for no limit', (text) => {
  const rate = parseBytes(text.replace(/\/s$/, ''));
  return rate === 0 || rate >= 64 * 1024 ? rate : undefined;
});

export const volumeDataLabels = {
  rate: labelRow('shoal.volume.rate', bytesPerSecond, {
    on: 'cluster',
    flag: 'volume-rate',
    help: 'Bytes a second at which a volume moves while its task runs; 0 for no limit',
    default: '80M',
    guide: 'data.md',
    level: 4,
  }),
  copy: ownLabel(copyLabel, 'volume', 'The copy that it is part of: data on its way, or left behind by a move'),
  copier: ownLabel(copierLabel, 'container', 'The node for which it copies volumes'),
};
