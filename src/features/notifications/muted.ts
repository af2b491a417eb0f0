import type { Problem } from '../../model/status/report.js';
import type { View } from '../../store/view.js';
import { notifyLabels } from './labels.js';

/** A problem of several services is told unless all of them are off. A certificate's is that of its host, which services may share. */
export function isMuted(view: View, { Facts: { host, service, services = service } }: Pick<Problem, 'Facts'>): boolean {
  if (services === undefined || host !== undefined) return false;
  return services
    .split(',')
    .every((name) => notifyLabels.notify.read(view.byName('Service', name)?.Spec?.Labels) === 'off');
}
