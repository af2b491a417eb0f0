import type { ReceiverInfo } from '../../model/types.js';
import { formatDuration } from '../../model/units.js';

/** What the receiver gets. */
export function receiverPurpose(receiver: ReceiverInfo): string {
  const { Format, Interval, Severity, IncludesLogs, IncludesDeployments, IncludesImageUpdates } = receiver;
  if (Format === 'heartbeat') return `a request every ${formatDuration(Interval).replace(/(?<=[hm])0[ms]/g, '')}`;
  const problems = `${Severity === 'error' ? 'errors' : 'warnings and errors'}${IncludesLogs ? ', with logs' : ''}`;
  return [problems, IncludesDeployments && 'deployments', IncludesImageUpdates && 'image updates']
    .filter(Boolean)
    .join('; ');
}
