import type { ServiceRow } from '../../../api/dashboard/live-data.js';
import { shortImage } from '../../../model/wording.js';
import type { ClusterState } from '../../data/cluster-state.js';
import { countOf } from '../../data/format.js';
import type { ServiceObject } from '../api-objects.js';

/** What going back to the previous specification means: `Roll back to shop/web:2`; '' if there is none. */
export function rollbackLabel(details: ServiceObject | undefined): string {
  if (!details?.PreviousSpec) return '';
  const [current, previous] = [imageOf(details.Spec), imageOf(details.PreviousSpec)];
  if (previous === '' || previous === current) return 'Undo the last change';
  // After a rollback, the previous specification is the newer one.
  return `${details.UpdateStatus?.State?.startsWith('rollback') ? 'Return' : 'Roll back'} to ${previous}`;
}

/** Why the previous specification may be the bad one; '' if nothing speaks against it. */
export function rollbackWarning(cluster: ClusterState, service: ServiceRow, details: ServiceObject): string {
  const previous = imageOf(details.PreviousSpec);
  const isOtherImage = previous !== '' && previous !== imageOf(details.Spec);
  const failures = cluster
    .tasksOfService(service.id)
    .filter(({ image, state }) => isOtherImage && image === previous && (state === 'failed' || state === 'rejected'));
  const reasons: string[] = [];
  // Any other change of the service removes the state of the rollback.
  if (service.health.Update?.State.startsWith('rollback')) {
    reasons.push(`${service.name} was just rolled back from ${isOtherImage ? previous : 'these settings'}.`);
  }
  if (failures.length > 0) reasons.push(`${countOf(failures.length, 'task')} of ${previous} failed.`);
  return reasons.join(' ');
}

function imageOf(spec: ServiceObject['Spec']): string {
  return shortImage(spec?.TaskTemplate?.ContainerSpec?.Image ?? '');
}
