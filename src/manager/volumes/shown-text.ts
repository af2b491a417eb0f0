import { matchesStack } from '../../model/access/roles.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { quotePath } from '../../model/shell-words.js';
import type { VolumeChange, VolumeCopy } from '../../model/types.js';
import { directoryNames } from '../../model/volume/aliases.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import type { View } from '../../store/view.js';
import { specsByPath } from './host-directories.js';

const withheld = 'something outside the stacks of this access token; ask an administrator';

/**
 * A text that the leader or a node has stored with a change or a copy, for a caller who sees that. They write for admins, so it is withheld as a whole if
 * it names something of another stack. That may have been removed since, which is why a change that has failed remembers the stacks.
 */
export function shownText(
  view: View,
  text: string,
  owner: Pick<VolumeCopy, 'Volumes'> & Partial<Pick<VolumeChange, 'ErrorStacks'>>,
): string {
  const { stackLimit = '', all = view } = view;
  if (text === '' || stackLimit === '') return text;
  const stacks = [...stacksNamedIn(all, text, owner), ...(owner.ErrorStacks ?? [])];
  return stacks.every((stack) => matchesStack(stackLimit, stack)) ? text : withheld;
}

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

/**
 * The text with paths in place of the derived names of directories: most code, and all of a node's, takes them for volumes. Commands accept both.
 * A labelled directory keeps the name that `volume ls` shows. `view`: the caller's.
 */
export function withHostPaths(view: View, text: string): string {
  return text.replace(directoryNames, (name) => {
    const path = shownPathOf(view, name);
    return path === undefined ? name : quotePath(path);
  });
}

export function shownPathOf(view: View, name: string): string | undefined {
  const alias = [...view.volumesNamed(name)].find(({ Description }) => Description?.Alias)?.Description?.Alias;
  return alias?.Directory && (alias.ProjectPath || !specsByPath(view).managing.has(alias.Directory))
    ? alias.Directory
    : undefined;
}
