import { newProblem } from '../../../manager/status/judgement.js';
import { abbreviatedList, abbreviatedNodeList } from '../../../model/node/node-names.js';
import { httpTargetsOf } from '../../../model/service/http-backends.js';
import type { Problem } from '../../../model/status/report.js';
import type { HttpRoute, Node, Task } from '../../../model/types.js';
import { countOf } from '../../../model/wording.js';
import { isServing } from '../../../network/routes/published-routes.js';
import type { View } from '../../../store/view.js';
import { bypassedGuards, bypassRemedy } from '../routes/bypassed-guards.js';
import { isReadyProxy } from '../routes/node-roles.js';
import { closingLabel, describeUnguarded, unguardedPorts } from '../routes/unguarded-ports.js';
import { targetServicesOf } from './backend-targets.js';

/** One for each service. */
export function refusedRouteProblems(routes: readonly HttpRoute[]): Problem[] {
  const refusedRoutes = routes.filter(({ Refusal }) => Refusal !== '');
  const byService = Map.groupBy(refusedRoutes, ({ ServiceID }) => ServiceID);
  return Array.from(byService, ([serviceID, refused]) => {
    const service = refused[0]!.ServiceName;
    const hosts = [...new Set(refused.flatMap(({ Hosts }) => Hosts))];
    const which = refused.length === 1 ? `A route of ${service} is` : `${refused.length} routes of ${service} are`;
    return newProblem('route-refused', serviceID, {
      Severity: 'error',
      Message: `${which} not served${hosts.length > 0 ? `: ${abbreviatedList(hosts)}` : ''}`,
      Details: [...new Set(refused.map(({ Refusal }) => Refusal))].slice(0, 3).join('. '),
      Remedy:
        "Requests get 503 until you fix the service's labels or the objects that they refer to. To see its routes:",
      Command: `shoal route ls --filter service=${service}`,
      Facts: { service, serviceID, hosts: hosts.join(',') },
    });
  });
}

export function bypassProblems(routes: readonly HttpRoute[]): Problem[] {
  return bypassedGuards(routes).map(({ route: { ID, Hosts, ServiceID, ServiceName }, text }) =>
    newProblem('route-unguarded', ID, {
      Severity: 'warning',
      Message: `${Hosts[0]} is served without the access control of its Traefik router`,
      Details: text,
      Remedy: `${bypassRemedy}. To see both routes:`,
      Command: `shoal route ls --filter service=${ServiceName}`,
      Facts: { service: ServiceName, serviceID: ServiceID, hosts: Hosts.join(',') },
    }),
  );
}

/** Changes that open such a port are refused. One may be older than that rule, or than the cluster's use of Traefik's labels. */
export function unguardedPortProblems(view: View, routes: readonly HttpRoute[]): Problem[] {
  return [...Map.groupBy(unguardedPorts(view, routes), ({ service }) => service)].map(([{ ID, Spec }, ports]) =>
    newProblem('route-port-unguarded', ID, {
      Severity: 'error',
      Message: describeUnguarded(ports[0]!),
      Remedy: 'Stop publishing the port, or limit it to the nodes themselves:',
      Command: `shoal service update ${ports.map((one) => `--label-add ${closingLabel(one)}`).join(' ')} ${Spec!.Name}`,
      Facts: { service: Spec!.Name, serviceID: ID },
    }),
  );
}

/** The ports of tasks are local-only, so a proxy reaches those of another node only if both have the tunnel. */
export function unreachableTaskProblems(view: View, routes: readonly HttpRoute[]): Problem[] {
  const proxies = [...view.list('Node')].filter(isReadyProxy);
  const names: string[] = [];
  const lacking = new Set<Node>();
  let [count, isCutOff] = [0, false];
  for (const serviceID of targetServicesOf(view, routes)) {
    const tasks = [...view.tasksOfService(serviceID)].filter(isServing);
    const causes = tasks.map((task) => proxies.map((proxy) => nodeWithoutTunnel(view, proxy, task)));
    const unreached = causes.filter((byProxy) => byProxy.some(Boolean));
    if (unreached.length === 0) continue;
    names.push(view.get('Service', serviceID)?.Spec?.Name ?? serviceID);
    count += unreached.length;
    for (const node of unreached.flat()) if (node !== undefined) lacking.add(node);
    isCutOff ||= proxies.some((_, at) => causes.every((byProxy) => byProxy[at] !== undefined));
  }
  if (count === 0) return [];
  const effect = isCutOff
    ? 'A proxy that reaches no task of a service responds with 503.'
    : 'The other tasks of these services handle the requests.';
  return [
    newProblem('http-tasks-unreachable', '', {
      Severity: isCutOff ? 'error' : 'warning',
      Message: `Not all proxies reach ${countOf(count, 'task')} of ${abbreviatedList(names.sort())}`,
      Details: `Requests go to other nodes through the kernel's tunnel, which is missing on ${abbreviatedNodeList([...lacking])}. ${effect}`,
      Remedy:
        "The daemon's log on those nodes shows the cause. Fix it, or run a task of these services on every proxy.",
      Command: 'journalctl -u shoal',
      Facts: { services: names.join(','), tasks: String(count) },
    }),
  ];
}

/** The node for whose lack of a tunnel the proxy does not reach the task. */
function nodeWithoutTunnel(view: View, proxy: Node, task: Task): Node | undefined {
  if (task.NodeID === proxy.ID) return undefined;
  const ports = httpTargetsOf(task);
  const hidden = task.Status!.Addresses.filter(({ LocalOnly, TargetPort }) => LocalOnly && ports.includes(TargetPort));
  if (hidden.some(({ ContainerAddress }) => ContainerAddress === '')) return view.get('Node', task.NodeID);
  return hidden.length > 0 && proxy.Description?.Http?.LacksTunnel ? proxy : undefined;
}
