import { stackLabel } from '../../model/service/stack-label.js';
import { isFinal } from '../../model/task/task-states.js';
import type { ServiceSpec } from '../../model/types.js';
import { hasOwnPlace, uploadDigestsOf } from '../../model/volume/project-mounts.js';
import type { View } from '../../store/view.js';

/** The digests of uploads by stack. `current`: of services and unfinished tasks. `all`: then those that a rollback may need, the newest first. */
export function usedUploads(view: View, which: 'current' | 'all'): Map<string, Set<string>> {
  const used = new Map<string, Set<string>>();
  const add = (spec: Pick<ServiceSpec, 'Labels' | 'TaskTemplate'> | null | undefined) => {
    const stack = spec?.Labels[stackLabel] ?? '';
    for (const digest of uploadDigestsOf(spec?.TaskTemplate))
      if (hasOwnPlace(stack)) used.getOrInsertComputed(stack, () => new Set()).add(digest);
  };
  if (view.count('StackProject') === 0) return used;
  for (const { Spec } of view.list('Service')) add(Spec);
  for (const { ServiceLabels, Spec, Status } of view.list('Task'))
    if (!isFinal(Status?.State ?? '')) add({ Labels: ServiceLabels, TaskTemplate: Spec });
  if (which === 'current') return used;
  for (const { PreviousSpec, Release } of view.list('Service')) [PreviousSpec, Release?.FormerSpec].forEach(add);
  for (const { Content } of [...view.list('Deployment')].reverse())
    for (const { Spec } of Content?.Services ?? []) add(Spec);
  return used;
}
