import type { Service, Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isTaskRunning } from '../slots/task-state.js';

const differentImages = 'different images named';

export function isPausedForMixedImages({ UpdateStatus }: Service): boolean {
  return UpdateStatus?.Message.includes(`paused due to ${differentImages}`) ?? false;
}

/**
 * Why an update is not complete although all tasks are replaced; undefined if it is. Where the service's image is not pinned, each node has looked its
 * name up by itself, and nodes of one platform may have found different images.
 */
export function mixedImages({ slots, nodes, specMatch }: ServiceReconciler): string | undefined {
  const firstOfPlatform = new Map<string, Task>();
  const hostname = ({ NodeID }: Task) => nodes.get(NodeID)?.Description?.Hostname || NodeID;
  for (const { live } of slots.values()) {
    for (const task of live) {
      const image = task.Status?.Image;
      if (!image || !isTaskRunning(task) || !specMatch.hasPresentSpec(task)) continue;
      const [platform = ''] = image.split(' ');
      const first = firstOfPlatform.get(platform) ?? task;
      firstOfPlatform.set(platform, first);
      if (first.Status?.Image !== image)
        return `${differentImages} ${task.Spec?.ContainerSpec?.Image} on ${hostname(first)} and ${hostname(task)}: update the service with --force`;
    }
  }
  return undefined;
}
