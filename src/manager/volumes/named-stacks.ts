import { stackLabel } from '../../model/service/stack-label.js';
import type { VolumeCopy } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { volumeNamesOf } from './changes.js';

/** The stacks of the services, tasks and volumes whose names are words of the text; '' for those of none. The owner's own volumes do not count. */
export function stacksNamedIn(view: View, text: string, owner: Pick<VolumeCopy, 'Volumes'>): string[] {
  const own = volumeNamesOf(owner);
  const stacks = (text.match(/\w(?:[\w.-]*\w)?/g) ?? []).flatMap((word) => {
    const service = view.byName('Service', word.split('.')[0]!);
    const volumes = own.includes(word) ? [] : [...view.volumesNamed(word)];
    return [
      ...(service ? [service.Spec?.Labels[stackLabel] ?? ''] : []),
      ...volumes.map(({ Owner }) => Owner?.Stack ?? ''),
    ];
  });
  return [...new Set(stacks)].sort();
}
