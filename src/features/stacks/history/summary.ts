import { isOneOf } from '../../../model/collections.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import type { Deployment, DeploymentState } from '../../../model/types.js';

const names_max = 8;
const doneWords = { create: 'created', update: 'updated', replace: 'replaced', remove: 'removed' };

export const automaticAuthor = { Kind: 'automatic', Name: 'image update', User: '', Message: '', Commit: '' };

export const isImageUpdate = ({ Author }: Deployment | ApiType<Deployment>): boolean =>
  Author?.Kind === automaticAuthor.Kind;

export const outcomeStateOf = ({ Outcome }: Deployment | ApiType<Deployment>): DeploymentState =>
  Outcome?.State ?? 'unknown';

/** The last entry that was not rolled back. `entries`: the oldest first. */
export const currentOf = <Entry extends Deployment | ApiType<Deployment>>(
  entries: readonly Entry[],
): Entry | undefined => entries.findLast(({ Outcome }) => !Outcome?.IsRolledBack);

export const mayHaveWorked = (entry: Deployment): boolean => isOneOf(outcomeStateOf(entry), ['succeeded', 'unknown']);

/** Such as `failed (shop_web.1 failed with exit code 1)`. */
export function describeOutcome(entry: Deployment | ApiType<Deployment>): string {
  return `${outcomeStateOf(entry)}${entry.Outcome?.Message ? ` (${entry.Outcome.Message})` : ''}`;
}

/** Such as `back to 3: updated secret key, web (shop:2); removed old`. */
export function summaryOf(stack: string, { Author, RolledBackTo, Steps = [] }: ApiType<Deployment>): string {
  if (!Author) return 'as the first recorded deployment found it';
  // Earlier versions of secrets and configs are removed by the way.
  const shown = Steps.filter(({ Kind, Action }) => Kind === 'service' || Action !== 'remove');
  const parts = Object.entries(doneWords).flatMap(([action, word]) => {
    const objects = shown.filter(({ Action }) => Action === action);
    const names = objects.map(({ Kind, Name = '', Image }) => {
      const name = Name.startsWith(`${stack}_`) ? Name.slice(stack.length + 1) : Name;
      if (Kind !== 'service') return `${Kind} ${name}`;
      return Image ? `${name} (${Image.replace(/@.*/, '')})` : name;
    });
    return names.length === 0 ? [] : `${word} ${abbreviatedList(names, names_max)}`;
  });
  return `${RolledBackTo ? `back to ${RolledBackTo}: ` : ''}${parts.join('; ')}`;
}
