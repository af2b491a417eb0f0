import { newProblem } from '../../manager/status/judgement.js';
import { isSchedulable } from '../../model/node/availability.js';
import { abbreviatedNodeList, nodeDisplayName, nodeReference } from '../../model/node/node-names.js';
import { hasReason } from '../../model/reasons/reasons.js';
import type { Problem } from '../../model/status/report.js';
import type { Node } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import { visibleRoutes } from '../https/api/route-rows.js';
import { httpNodeLabels } from '../https/labels.js';
import { httpRoutesOf } from '../https/routes/http-routes.js';
import { httpRoleOf } from '../https/routes/node-roles.js';

/** The fewest that keep their quorum without one. */
const managers_min = 3;

/** A token that is limited to stacks cannot change nodes. */
const forAdmins = (view: View, Remedy: string, Command: string) =>
  view.stackLimit ? { Remedy: 'Ask an administrator.' } : { Remedy, Command };

export function singleManager(view: View, nodes: readonly Node[]): Problem | undefined {
  const all = nodes.filter(({ Spec }) => Spec?.Role === 'manager');
  const up = all.filter(({ Status }) => !hasReason(Status, 'node-silent', 'machine-shutdown'));
  if (2 * (up.length - 1) > all.length) return undefined;
  const names = abbreviatedNodeList(up);
  return newProblem('single-manager', '', {
    Severity: 'warning',
    Message: all.length === 1 ? `${names} is the only manager` : `The quorum needs each of the managers ${names}`,
    Details: 'Without a quorum nothing can be changed, and the tasks of a lost node are not replaced.',
    ...adviseManagers(view, nodes, managers_min - all.length),
    Facts: { nodes: up.map(nodeDisplayName).join(',') },
  });
}

function adviseManagers(view: View, nodes: readonly Node[], missing: number) {
  if (missing <= 0) return forAdmins(view, 'Start the other managers again.', '');
  const workers = nodes.filter((node) => node.Spec?.Role === 'worker' && isSchedulable(node)).slice(0, missing);
  if (workers.length < missing)
    return forAdmins(
      view,
      'Add nodes until you have three managers. To print the join command:',
      'shoal swarm join-token manager',
    );
  const references = workers.map((node) => nodeReference(view, node)).join(' ');
  return forAdmins(
    view,
    'Run three managers. Each holds all secrets of the cluster:',
    `shoal node promote ${references}`,
  );
}

export function singleProxy(view: View, nodes: readonly Node[]): Problem | undefined {
  const [proxy, other] = nodes.filter((node) => httpRoleOf(node) === 'proxy' && node.Status?.State === 'ready');
  if (!proxy || other || visibleRoutes(view, httpRoutesOf(wholeView(view))).length === 0) return undefined;
  const candidate = nodes.find((node) => httpRoleOf(node) === 'forward' && isSchedulable(node));
  return newProblem('single-http-proxy', '', {
    Severity: 'warning',
    Message: `${nodeDisplayName(proxy)} is the only HTTP proxy`,
    Details: 'If this node fails, no node serves the HTTP routes.',
    ...forAdmins(
      view,
      'Make another node a proxy, and add its address to your DNS records or load balancer. It gets the keys of all certificates.',
      candidate ? `shoal node update --label-add ${httpNodeLabels.role}=proxy ${nodeReference(view, candidate)}` : '',
    ),
    Facts: { node: nodeDisplayName(proxy), nodeID: proxy.ID },
  });
}
