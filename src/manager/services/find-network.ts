import type { Network } from '../../model/types.js';
import type { View } from '../../store/view.js';

export function findNetwork(view: View, reference: string): Network | undefined {
  return view.get('Network', reference) ?? view.byName('Network', reference);
}
