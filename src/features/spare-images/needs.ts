import { nodeImagesOf } from '../../manager/images/needed-images.js';
import { stackOf } from '../../model/service/stack-label.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { ServiceSpec, Task, TaskSpec } from '../../model/types.js';
import { restorableSpecs } from '../../store/restorable-specs.js';
import type { View } from '../../store/view.js';

/** An image that a restart or a rollback would ask for, and that perhaps no registry provides. */
export interface ImageNeed {
  /** See NodeImage. */
  isPinned: boolean;
  /** Of the first service that needs it. */
  spec: TaskSpec;
  stack: string;
  serviceNames: Set<string>;
}

/** By the references of the images. */
export function findImageNeeds(view: View): Map<string, ImageNeed> {
  const needs = new Map<string, ImageNeed>();
  const add = (Spec: ServiceSpec, spec: TaskSpec | null | undefined) => {
    // A name without a digest may stand for another image by the time that a spare is used.
    for (const { Reference, IsPinned } of nodeImagesOf(spec).filter(({ Reference }) => Reference.includes('@'))) {
      const first = { isPinned: IsPinned, spec: spec!, stack: stackOf({ Spec }), serviceNames: new Set<string>() };
      needs.getOrInsert(Reference, first).serviceNames.add(Spec.Name);
    }
  };
  for (const spec of restorableSpecs(view)) add(spec, spec.TaskTemplate);
  for (const { ID, Spec, CanaryStatus, UpdateStatus } of view.list('Service')) {
    add(Spec!, CanaryStatus?.StableSpec);
    // After several unfinished updates, a task can be older than every spec of its service.
    if (UpdateStatus && UpdateStatus.State !== 'completed')
      for (const task of view.tasksOfService(ID)) if (isDesiredUp(task)) add(Spec!, task.Spec);
  }
  return needs;
}

/** The tasks that have a node, and run the image or are about to. */
export function tasksWithImage(view: View, reference: string, { serviceNames }: ImageNeed): Task[] {
  return [...serviceNames]
    .flatMap((name) => view.byName('Service', name) ?? [])
    .flatMap(({ ID }) => [...view.tasksOfService(ID)])
    .filter((task) => task.NodeID !== '' && isDesiredUp(task))
    .filter(({ Spec }) => nodeImagesOf(Spec).some(({ Reference }) => Reference === reference));
}
