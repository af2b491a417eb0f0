import { volumeNamesOf } from '../../manager/volumes/changes.js';
import type { VolumeChange, VolumeCopy } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { isLimitedView, wholeView } from '../access/visible-view.js';

const withheld = 'something outside the stacks of this access token; ask an admin';

/**
 * A text that the leader or a node has stored with a change or a copy, for a caller who sees that. They write for admins, so it is withheld as a whole if
 * one of its words is the name of a service, a task or a volume that the caller does not see.
 */
export function shownText(view: View, text: string, owner: Pick<VolumeChange | VolumeCopy, 'Volumes'>): string {
  if (text === '' || !isLimitedView(view)) return text;
  const all = wholeView(view);
  const own = volumeNamesOf(owner);
  const isHiddenService = (name: string) => all.byName('Service', name) && !view.byName('Service', name);
  const isHiddenVolume = (name: string) =>
    !own.includes(name) && [...all.volumesNamed(name)].some(({ ID }) => !view.get('Volume', ID));
  const words = text.match(/\w(?:[\w.-]*\w)?/g) ?? [];
  return words.some((word) => isHiddenVolume(word) || isHiddenService(word.split('.')[0]!)) ? withheld : text;
}
