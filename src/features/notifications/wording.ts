import type { ReceiverInfo } from '../../model/types.js';
import { formatDuration } from '../../model/units.js';

/** What the receiver gets. */
export function receiverPurpose({ Format, Interval, Severity, IncludesLogs }: ReceiverInfo): string {
  if (Format === 'heartbeat') return `a request every ${formatDuration(Interval).replace(/(?<=[hm])0[ms]/g, '')}`;
  return `${Severity === 'error' ? 'errors' : 'warnings and errors'}${IncludesLogs ? ', with logs' : ''}`;
}
