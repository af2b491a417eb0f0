import { matchesStack } from '../../model/access/roles.js';
import { registryOf } from '../../model/service/image-name.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** Whether the holder of a token that is limited to stacks may control the registry of the task's image. Docker Hub is no team's. */
export function mayUseRegistryOfTeam(view: View, { ServiceID, Spec }: Task): boolean {
  const service = view.get('Service', ServiceID);
  if (service === undefined || registryOf(Spec?.ContainerSpec?.Image ?? '') === 'docker.io') return false;
  return (
    service.HasLabelsOfStackToken ||
    [...view.list('AccessToken')].some(
      ({ Spec }) => Spec!.Role !== 'view' && matchesStack(Spec!.Stack, stackOf(service)),
    )
  );
}
