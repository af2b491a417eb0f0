import type { FailingHost, Node } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';

/** The hosts whose requests mostly get a 5xx response at the node's proxy. */
export function failingHostsOf(node: Node | undefined): readonly FailingHost[] {
  return (node?.Status?.State === 'ready' && node.Description?.Http?.Failing?.Hosts) || [];
}

export const failingHostsIn = (view: View): FailingHost[] => [...wholeView(view).list('Node')].flatMap(failingHostsOf);
