import { isDeepStrictEqual } from 'node:util';
import type { Change } from '../../store/view.js';

type Fields = Readonly<Record<string, unknown>>;

/** Named by their parts. */
const nested: ReadonlySet<string> = new Set(['TaskTemplate', 'TaskTemplate.ContainerSpec', 'Labels']);
const fields_max = 12;

/** The names of the fields that an update has changed. Never their values, which may be secrets. */
export function changedFieldsOf({ kind, before, after }: Change): string[] {
  const [was, is] = [before, after].map((object) => {
    const { Spec, JoinTokens, UnlockKey, RootCA } = object as unknown as Fields;
    return kind === 'Cluster' ? { ...(Spec as Fields), JoinTokens, UnlockKey, RootCA } : Spec;
  });
  const fields = differingFields('', was, is);
  return fields.length > fields_max ? [...fields.slice(0, fields_max), '…'] : fields;
}

function differingFields(prefix: string, before: unknown, after: unknown): string[] {
  const [was, is] = [(before ?? {}) as Fields, (after ?? {}) as Fields];
  return Object.keys({ ...was, ...is }).flatMap((key) => {
    const field = prefix + key;
    if (was[key] === is[key]) return [];
    if (nested.has(field)) return differingFields(`${field}.`, was[key], is[key]);
    return isDeepStrictEqual(was[key], is[key]) || (isBlank(was[key]) && isBlank(is[key])) ? [] : field;
  });
}

/** One client sends an empty message where another sends none. */
function isBlank(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return value === null;
  return Object.values(value).every((part) => !part || isBlank(part));
}
