import { isDeepStrictEqual } from 'node:util';
import type { FailingHost, Node } from '../../model/types.js';
import { type Change, memoizedByState, type View, wholeView } from '../../store/view.js';

/** The hosts whose requests mostly get a 5xx response at the node's proxy. */
function failingHostsOf(node: Node | undefined): readonly FailingHost[] {
  return (node?.Status?.State === 'ready' && node.Description?.Http?.Failing?.Hosts) || [];
}

export const failingHostsIn = (view: View): FailingHost[] => [...wholeView(view).list('Node')].flatMap(failingHostsOf);

const failingServiceIDs = memoizedByState((view) => new Set(failingHostsIn(view).map(({ ServiceID }) => ServiceID)));

/** Asked for each service of a list, so the nodes are read once for each state. */
export function hasFailingHost(visible: View, serviceID: string): boolean {
  return failingServiceIDs(wholeView(visible)).has(serviceID);
}

/** The services whose requests have begun or ceased to fail with this change of a node. */
export function servicesOfChangedHosts({ kind, before, after }: Change): string[] {
  if (kind !== 'Node') return [];
  const hosts = [failingHostsOf(before as Node), failingHostsOf(after as Node)];
  return isDeepStrictEqual(hosts[0], hosts[1]) ? [] : hosts.flat().map(({ ServiceID }) => ServiceID);
}
