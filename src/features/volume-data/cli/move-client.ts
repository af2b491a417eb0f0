import { valueFlag } from '../../../cli/base/command-line/flag.js';
import { parseBytes } from '../../../cli/base/output/units.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { VolumeMove } from '../../../model/types.js';

export type Move = ApiType<VolumeMove>;

/** As the API takes it: -1 for no limit. */
export const rateFlag = valueFlag(
  'rate',
  'bytes',
  "Maximum bytes per second to copy while the tasks run, such as 20m; 0 for no limit (default: the cluster's shoal.volume.rate)",
  (text) => parseBytes(text.replace(/\/s$/, '')) || -1,
);

export const pathOfMove = ({ ID = '' }: Move) => `/shoal/volume-moves/${encodeURIComponent(ID)}`;
