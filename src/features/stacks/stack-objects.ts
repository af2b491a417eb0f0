import { stackOf } from '../../model/service/stack-label.js';
import type { ObjectTypes } from '../../store/kinds.js';
import type { View } from '../../store/view.js';

/** In the order of their creation. */
export function objectsOfStack<K extends 'Service' | 'Network' | 'Secret' | 'Config' | 'Deployment'>(
  view: View,
  kind: K,
  stack: string,
): ObjectTypes[K][] {
  return [...view.list(kind)].filter((object) => stackOf(object) === stack);
}
