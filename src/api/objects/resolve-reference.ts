import { ShoalError } from '../../model/errors.js';
import { withoutFormerEntries } from '../../model/node/node-names.js';
import { kinds, type NamedKind, type ObjectTypes } from '../../store/kinds.js';
import type { View } from '../../store/view.js';

type ReferencedKind = NamedKind | 'Task';

/**
 * Finds an object as Docker does: by full id, else by name (for nodes: the host name), else by id prefix. Throws `not-found`, or
 * `invalid-argument` when several ids have the prefix.
 */
export function resolveReference<K extends ReferencedKind>(view: View, kind: K, reference: string): ObjectTypes[K] {
  const exact = view.get(kind, reference);
  if (exact !== undefined) return exact;
  const { word } = kinds[kind];
  let matches = findByName(view, kind, reference);
  if (matches.length === 0) {
    matches = [...view.list(kind)].filter((one) => one.ID.startsWith(reference));
  }
  const [first] = matches;
  if (first === undefined) throw new ShoalError('not-found', `${word} ${reference} not found`);
  if (matches.length > 1) {
    throw new ShoalError('invalid-argument', `${word} ${reference} is ambiguous (${matches.length} matches found)`);
  }
  return first;
}

function findByName<K extends ReferencedKind>(view: View, kind: K, name: string): ObjectTypes[K][] {
  if (kind === 'Task') return [];
  if (kind === 'Node') {
    const nodes = [...view.list('Node')];
    const named = nodes.filter((node) => node.Description?.Hostname === name || node.Spec?.Name === name);
    return withoutFormerEntries(named) as ObjectTypes[K][];
  }
  const found = view.byName(kind as Exclude<ReferencedKind, 'Task'>, name);
  return found === undefined ? [] : [found as ObjectTypes[K]];
}
