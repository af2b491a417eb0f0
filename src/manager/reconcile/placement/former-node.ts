import { hasReason } from '../../../model/reasons/reasons.js';
import { imageReferences } from '../../../model/service/image-pin.js';
import type { Task, TaskSpec } from '../../../model/types.js';
import type { Slot } from '../slots/slot.js';

/** The node on which a task of the slot last had the images of this spec. */
export function nodeWithImage({ ended, stopping, live }: Slot, spec: TaskSpec): string | undefined {
  const hasImages = (task: Task) =>
    hadImage(task) && imageReferences(task.Spec).join() === imageReferences(spec).join();
  return (live.findLast(hasImages) ?? stopping.findLast(hasImages) ?? ended.findLast(hasImages))?.NodeID;
}

/** On a disk without any space, failed creations push the task that ran out of the history. */
const hadImage = ({ Status }: Task) =>
  Boolean(Status?.RunningAt || Status?.ContainerStatus?.ContainerID) || hasReason(Status, 'create-failed');
