import { matchesStack } from '../../model/access/roles.js';
import { stackOf } from '../../model/service/stack-label.js';
import { sourceServiceID } from '../../model/task/one-off.js';
import type { Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** Whether the holder of a token that is limited to stacks may control what a registry has under the names of the task's images. */
export function mayUseRegistryOfTeam(view: View, task: Task): boolean {
  const service = view.get('Service', sourceServiceID(task));
  if (service === undefined) return false;
  return (
    service.HasLabelsOfStackToken ||
    [...view.list('AccessToken')].some(
      ({ Spec }) => Spec!.Role !== 'view' && matchesStack(Spec!.Stack, stackOf(service)),
    )
  );
}
