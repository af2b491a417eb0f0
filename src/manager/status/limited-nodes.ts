import { isOneOf } from '../../model/collections.js';
import { acceptLabelOf } from '../../model/node/accepted-limitations.js';
import { limitationRow } from '../../model/node/limitations.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import type { Problem } from '../../model/status/report.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Node, NodeLimitation, Service } from '../../model/types.js';
import { countOf } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { newProblem } from './judgement.js';

interface LimitedNode extends NodeLimitation {
  node: Node;
  services: readonly Service[];
}

/** What ready nodes cannot do although a service relies on it. Nodes are mostly alike, so all with one limitation are one problem. */
export function limitationProblems(view: View, nodes: readonly Node[], services: readonly Service[]): Problem[] {
  const affectedAnywhere = new Map<string, Service[]>();
  const affected = (node: Node, { Code, Subjects }: NodeLimitation) => {
    const { affects, isLocal } = limitationRow(Code);
    const among = (some: readonly Service[]) => some.filter((service) => affects?.(service, Subjects));
    return isLocal
      ? among(servicesOn(view, node))
      : affectedAnywhere.getOrInsertComputed(`${Code} ${Subjects}`, () => among(services));
  };
  const limited = nodes
    .flatMap((node) => unacceptedLimitations(node).map((one) => ({ ...one, node, services: affected(node, one) })))
    .filter((one) => one.services.length > 0 || limitationRow(one.Code).affects === undefined)
    .sort((a, b) => compareCodeUnits(nodeDisplayName(a.node), nodeDisplayName(b.node)));
  return Array.from(Map.groupBy(limited, ({ Code }) => Code).values(), (alike) => limitationProblem(view, alike));
}

export function unacceptedLimitations({ Description, Spec, Status }: Node): NodeLimitation[] {
  if (Status?.State !== 'ready') return [];
  return (Description?.Limitations ?? []).filter(({ Code }) => Spec?.Labels[acceptLabelOf(Code)] !== 'true');
}

function servicesOn(view: View, node: Node): Service[] {
  const current = [...view.tasksOfNode(node.ID)].filter(({ DesiredState }) =>
    isOneOf(DesiredState, ['ready', 'running']),
  );
  return [...new Set(current.map(({ ServiceID }) => ServiceID))].flatMap((id) => view.get('Service', id) ?? []);
}

function limitationProblem(view: View, limited: readonly LimitedNode[]): Problem {
  const { Code, Reason, node } = limited[0]!;
  const { effect, fix, command } = limitationRow(Code);
  const names = limited.map((one) => nodeDisplayName(one.node));
  const affected = new Set([...new Set(limited.map((one) => one.services))].flat());
  const services = Array.from(affected, ({ Spec }) => Spec?.Name ?? '').sort();
  const others =
    names.length > 1 ? ` Also on ${countOf(names.length - 1, 'other node')}: ${abbreviatedList(names.slice(1))}.` : '';
  const affects = services.length > 0 ? ` Affects ${abbreviatedList(services)}.` : '';
  return newProblem('node-limited', Code, {
    Severity: 'warning',
    Message: `${names[0]} ${effect}`,
    Details: `Cause: ${Reason.replace(/\.$/, '')}.${affects}${others}`,
    Remedy: `${fix} To accept this limitation on ${names[0]} instead, run "shoal node update --label-add ${acceptLabelOf(Code)}=true ${node.ID}".${command ? ' To fix it:' : ''}`,
    Command: (services[0] && command?.(services[0], view.cluster())) ?? '',
    Facts: {
      limitation: Code,
      nodes: names.join(','),
      services: services.join(','),
      ...(names.length === 1 && { node: names[0]!, nodeID: node.ID }),
    },
  });
}
