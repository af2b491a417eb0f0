import { stacksNamedIn } from '../../manager/volumes/named-stacks.js';
import { matchesStack } from '../../model/access/roles.js';
import type { VolumeChange, VolumeCopy } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { stackLimitOf, wholeView } from '../access/visible-view.js';

const withheld = 'something outside the stacks of this access token; ask an admin';

/**
 * A text that the leader or a node has stored with a change or a copy, for a caller who sees that. They write for admins, so it is withheld as a whole if
 * it names something of another stack. That may have been removed since, which is why a change that has failed remembers the stacks.
 */
export function shownText(
  view: View,
  text: string,
  owner: Pick<VolumeCopy, 'Volumes'> & Partial<Pick<VolumeChange, 'ErrorStacks'>>,
): string {
  const limit = stackLimitOf(view);
  if (text === '' || limit === '') return text;
  const stacks = [...stacksNamedIn(wholeView(view), text, owner), ...(owner.ErrorStacks ?? [])];
  return stacks.every((stack) => matchesStack(limit, stack)) ? text : withheld;
}
