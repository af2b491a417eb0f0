import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Reason } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** What to do about nodes that do not measure a service's load; undefined if the reasons name no such cause. */
export function missingLoadRemedy(reasons: readonly Reason[], view: Pick<View, 'get'>): string | undefined {
  const found = reasons.find(({ Code }) => Code === 'unmeasured' || Code === 'requests-uncounted');
  if (found === undefined) return undefined;
  const nodes =
    found.NodeIDs.flatMap((id) => view.get('Node', id) ?? [])
      .map(nodeDisplayName)
      .join(', ') || 'the nodes';
  return found.Code === 'unmeasured'
    ? `Check that the leader can reach the cluster port of ${nodes}, and read the daemon's log there.`
    : `Upgrade ${nodes}: counting requests needs Linux 6.1 with nft 1.0.6.`;
}
