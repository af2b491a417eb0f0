import { valueFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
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

/** A daemon passes what it does not know to its engine: that finds nothing, takes no dry run, and is for admins only. */
export function lacksMoves(thrown: unknown): boolean {
  return thrown instanceof DaemonError && thrown.code === undefined && [400, 403, 404].includes(thrown.status);
}

export function explainOldDaemon({ client }: CommandContext, thrown: unknown): never {
  throw lacksMoves(thrown) ? new CliError(`${client.host} does not move volumes: that needs Shoal 0.3.0`) : thrown;
}

export const pathOfMove = ({ ID = '' }: Move) => `/shoal/volume-moves/${encodeURIComponent(ID)}`;

/** For the routes that 0.5.0 has added. */
export function explainMissingRoute({ client }: CommandContext, thrown: unknown): never {
  throw lacksMoves(thrown) ? new CliError(`${client.host} needs Shoal 0.5.0 or newer for that`) : thrown;
}
