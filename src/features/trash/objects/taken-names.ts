import { ShoalError } from '../../../model/errors.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service, TrashEntry, TrashedObject } from '../../../model/types.js';
import { fileIDs } from '../../../store/files-in-use.js';
import { referencedNetworkIDs } from '../../../store/networks.js';
import { type View, wholeView } from '../../../store/view.js';
import { trashedKindOf, trashedNameOf } from './groups.js';

/** Throws if the name of the entry or of one of its objects is in use again, with the commands that exchange the two. */
export function requireFreeNames(view: View, entry: TrashEntry, objects: readonly TrashedObject[]): void {
  const refuse = (what: string, commands: readonly string[]): never => {
    const line = [...commands, `shoal trash restore ${entry.ID}`].join(' && ');
    throw new ShoalError(
      'name-conflict',
      `there is another ${what} now. To move that one to the trash and restore the earlier one: "${line}"`,
    );
  };
  const refuseStack = () => refuse(`stack ${entry.Name}`, [`shoal stack rm ${entry.Name}`]);
  const isOfStack = (object: Parameters<typeof stackOf>[0]) => entry.Kind === 'stack' && stackOf(object) === entry.Name;
  if ([...view.list('Service')].some(isOfStack)) refuseStack();
  for (const trashed of objects) {
    const [kind, name] = [trashedKindOf(trashed), trashedNameOf(trashed)];
    if (kind === 'GitSource' && view.get(kind, name)) refuse(`git source of ${name}`, [`shoal git rm ${name}`]);
    if (kind === 'Receiver' && view.byName(kind, name)) refuse(`receiver ${name}`, [`shoal notify rm ${name}`]);
    if (kind === 'GitSource' || kind === 'Receiver') continue;
    // A stack can use the network that has the name now: networks hold no data.
    if (kind === 'Network' && entry.Kind === 'stack') continue;
    const [word, present] = [kind.toLowerCase(), wholeView(view).byName(kind, name)];
    if (present === undefined) continue;
    if (!view.get(kind, present.ID))
      throw new ShoalError('name-conflict', `another stack has a ${word} ${name} now: ask an admin to remove it`);
    if (isOfStack(present)) refuseStack();
    const usedIDs = (service: Service) =>
      kind === 'Secret' || kind === 'Config' ? fileIDs(service, kind) : referencedNetworkIDs(service);
    const users = [...view.list('Service')].filter((service) => usedIDs(service).includes(present.ID));
    refuse(`${word} ${name}`, [
      ...users.map(({ Spec }) => `shoal service update --detach --${word}-rm ${name} ${Spec!.Name}`),
      `shoal ${word} rm ${name}`,
    ]);
  }
}
