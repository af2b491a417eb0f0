import { newProblem } from '../../../manager/status/judgement.js';
import { abbreviatedNodeList, nodeDisplayName, nodeReference } from '../../../model/node/node-names.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import type { Problem } from '../../../model/status/report.js';
import type { Node } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import { entrancePortsPublishedBy } from '../publishing/proxy-options.js';
import { httpRoleOf } from '../routes/node-roles.js';

const isReady = ({ Status }: Node) => Status?.State === 'ready';

/** What keeps requests from reaching the proxies of a cluster that has routes. */
export function entranceProblems(view: View): Problem[] {
  const nodes = [...view.list('Node')];
  return [
    ...noProxyProblem(view, nodes),
    ...takenPortProblems(view),
    ...nodes.flatMap((node) => nodeProblem(view, node)),
    ...nodes.flatMap(firewallProblem),
  ];
}

function noProxyProblem(view: View, nodes: readonly Node[]): Problem[] {
  const proxies = nodes.filter((node) => httpRoleOf(node) === 'proxy');
  if (proxies.some(isReady)) return [];
  const ready = nodes.filter(isReady);
  const candidate = ready.find(({ Spec }) => Spec?.Role === 'manager') ?? ready[0];
  return [
    newProblem('no-http-proxy', '', {
      Severity: 'error',
      Message: 'No node serves the HTTP routes',
      Details:
        proxies.length > 0
          ? `No proxy is ready: ${abbreviatedNodeList(proxies)}.`
          : 'The label shoal.http disables the proxy on all managers, and no other node has shoal.http=proxy.',
      Remedy: 'Run the HTTP proxy on a node. That node receives the private keys of all certificates:',
      Command: `shoal node update --label-add shoal.http=proxy ${candidate ? nodeReference(view, candidate) : 'NODE'}`,
    }),
  ];
}

function takenPortProblems(view: View): Problem[] {
  return [...wholeView(view).list('Service')].flatMap((service) => {
    const ports = entrancePortsPublishedBy(service);
    if (ports.length === 0) return [];
    const { ID, Spec, Endpoint } = service;
    const which = ports.length === 1 ? `port ${ports[0]}` : `ports ${ports.join(' and ')}`;
    const words = { Severity: 'warning', Message: `HTTP routes are not served on ${which}` } as const;
    if (view.get('Service', ID) === undefined) {
      const Details = `A service of another stack publishes ${which}.`;
      return newProblem('http-port-taken', ports.join(','), { ...words, Details, Remedy: 'Ask an admin.' });
    }
    const flags = [...(Spec?.EndpointSpec?.Ports ?? []), ...(Endpoint?.Ports ?? [])]
      .filter(({ PublishedPort, Protocol }) => ports.includes(PublishedPort) && (Protocol || 'tcp') === 'tcp')
      .map(
        ({ TargetPort, PublishMode }) =>
          `--publish-rm ${PublishMode === 'host' ? 'mode=host,target=' : ''}${TargetPort}`,
      );
    const stack = Spec?.Labels[stackLabel];
    const advice = stack
      ? ` Remove ${which} from "ports:" in the Compose file of stack ${stack}, or its next deployment undoes the fix.`
      : '';
    return newProblem('http-port-taken', ID, {
      ...words,
      Details: `Service ${Spec?.Name} publishes ${which}.${advice}`,
      Remedy: 'The routes take over as soon as that service is removed, or no longer publishes the port:',
      Command: `shoal service update ${[...new Set(flags)].join(' ')} ${Spec?.Name}`,
      Facts: { service: Spec?.Name ?? '', serviceID: ID, ports: ports.join(',') },
    });
  });
}

function nodeProblem(view: View, node: Node): Problem[] {
  const Details = node.Description?.Http?.Problem;
  if (!Details || !isReady(node) || httpRoleOf(node) === 'off') return [];
  const name = nodeDisplayName(node);
  return [
    newProblem('http-entrance-failed', node.ID, {
      Severity: 'error',
      Message: `The HTTP proxy on ${name} does not work`,
      Details,
      Remedy:
        'Fix the cause on that node; Shoal retries automatically. If no client connects to the node, turn its HTTP proxy off:',
      Command: `shoal node update --label-add shoal.http=off ${nodeReference(view, node)}`,
      Facts: { node: name, nodeID: node.ID },
    }),
  ];
}

function firewallProblem(node: Node): Problem[] {
  const firewall = node.Description?.Http?.Firewall;
  if (!firewall || !isReady(node) || httpRoleOf(node) === 'off') return [];
  const name = nodeDisplayName(node);
  return [
    newProblem('http-port-closed', node.ID, {
      Severity: 'warning',
      Message: `A firewall on ${name} drops requests for HTTP routes`,
      Details: `Unlike traffic to published ports, these requests are subject to the firewall's input rules: ${firewall.Rule}.`,
      // Not a `Command`: it is for another machine, and the words of a node.
      Remedy: `Open the ports on that node: ${firewall.Command}`,
      Facts: { node: name, nodeID: node.ID },
    }),
  ];
}
