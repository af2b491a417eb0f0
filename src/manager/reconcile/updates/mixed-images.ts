import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isTaskRunning } from '../slots/task-state.js';

/**
 * Why an update is not complete although all tasks are replaced; undefined if it is. Where the service's image is not pinned, each node has looked its
 * name up by itself, and nodes of one platform may have found different images.
 */
export function mixedImages({ slots, nodes, specMatch }: ServiceReconciler): Explanation | undefined {
  const firstOfPlatform = new Map<string, Task>();
  const hostname = ({ NodeID }: Task) => nodes.get(NodeID)?.Description?.Hostname || NodeID;
  for (const { live } of slots.values()) {
    for (const task of live) {
      const image = task.Status?.Image;
      if (!image || !isTaskRunning(task) || !specMatch.hasPresentSpec(task)) continue;
      const [platform = ''] = image.split(' ');
      const first = firstOfPlatform.get(platform) ?? task;
      firstOfPlatform.set(platform, first);
      if (first.Status?.Image === image) continue;
      const name = task.Spec?.ContainerSpec?.Image ?? '';
      return explained(
        `different images named ${name} on ${hostname(first)} and ${hostname(task)}: update the service with --force`,
        reason('mixed-images', { image: name }, [{ ID: first.NodeID }, { ID: task.NodeID }]),
      );
    }
  }
  return undefined;
}
