import { newProblem } from '../../../manager/status/judgement.js';
import { trafficOptions } from '../../../model/labels/label-table.js';
import { abbreviatedList, nodeDisplayName } from '../../../model/node/node-names.js';
import { showsMaintenancePage } from '../../../model/service/downtime.js';
import type { Problem } from '../../../model/status/report.js';
import type { HttpRoute } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import { isReadyProxy } from '../routes/node-roles.js';
import {
  authTargetsOf,
  type BackendTarget,
  portOnTask,
  type ServicePort,
  servingTasksOf,
  targetsOf,
} from './backend-targets.js';

const namePort = 'set the label traefik.http.services.NAME.loadbalancer.server.port';

/** Tells why the servers behind URLs do not work, and why a route has no port. */
export class BackendFailures {
  /** By `BackendTarget.serverID`. */
  readonly #connectErrors = new Map<string, string>();

  constructor(private readonly view: View) {
    const proxies = [...wholeView(view).list('Node')].filter(isReadyProxy);
    for (const node of proxies) {
      const reported = node.Description?.Limitations.find(({ Code }) => Code === 'http-upstream-unreachable');
      for (const [id = '', code = ''] of reported?.Subjects.map((subject) => subject.split(' ')) ?? [])
        this.#connectErrors.set(id, `the last connection from ${nodeDisplayName(node)} failed: ${describeError(code)}`);
    }
  }

  /** '' if nothing is known against them. */
  describe(route: HttpRoute): string {
    if (showsMaintenancePage(this.view.get('Service', route.ServiceID))) return '';
    const targets = targetsOf(this.view, route, route.Backend);
    const failuresOf = (role: string, some: readonly BackendTarget[]) =>
      some.flatMap((target) => {
        const why = target.tasks ? this.#whyNoTask(target.tasks) : this.#connectErrors.get(target.serverID);
        return why ? `${role} ${target.name}: ${why}` : [];
      });
    return [
      ...failuresOf('forward authentication at', authTargetsOf(this.view, route)),
      ...(route.Backend?.Upstream ? failuresOf('server', targets) : [this.#whyNoPort(targets[0]?.tasks)]),
    ]
      .filter(Boolean)
      .join('; ');
  }

  /** One for each service. */
  problems(routes: readonly HttpRoute[]): Problem[] {
    const failing = routes.map((route) => ({ ...route, why: this.describe(route) })).filter(({ why }) => why);
    return Array.from(
      Map.groupBy(failing, ({ ServiceID }) => ServiceID),
      ([serviceID, own]) => {
        const service = own[0]!.ServiceName;
        const hosts = [...new Set(own.flatMap(({ Hosts }) => Hosts))];
        return newProblem('route-backend-failing', serviceID, {
          Severity: 'error',
          Message: `A route of ${service} cannot reach its backend${hosts.length > 0 ? `: ${abbreviatedList(hosts)}` : ''}`,
          Details: [...new Set(own.map(({ why }) => why))].slice(0, 3).join('. '),
          Remedy: 'Start the server, or correct the URL or port. To see the routes:',
          Command: `shoal route ls --filter service=${service}`,
          Facts: { service, serviceID, hosts: hosts.join(',') },
        });
      },
    );
  }

  #whyNoTask(target: ServicePort): string | undefined {
    const whole = wholeView(this.view);
    const service = whole.get('Service', target.serviceID);
    if (!service) return 'there is no such service';
    const tasks = servingTasksOf(whole, service.ID);
    if (tasks.length === 0) return trafficOptions(service.Spec!.Labels).StartsOnDemand ? undefined : 'no task runs';
    const isClosed = tasks.every((task) => task.Status?.Listening?.Closed.includes(portOnTask(task, target)));
    return isClosed ? 'no task listens on that port' : undefined;
  }

  #whyNoPort(target: ServicePort | undefined): string | undefined {
    if (target?.port !== 0) return undefined;
    const tasks = servingTasksOf(this.view, target.serviceID).filter((task) => portOnTask(task, target) === 0);
    if (tasks.some(({ Status }) => Status?.ImagePorts)) return `its image exposes no TCP port: ${namePort}`;
    return tasks.length > 0 ? `the port of its image is not known yet. If this persists, ${namePort}` : undefined;
  }
}

function describeError(code: string): string {
  if (/CERT|SIGNATURE/.test(code)) return `its certificate is not trusted (${code})`;
  return /^(?:ENOTFOUND|EAI_)/.test(code)
    ? `the hostname is not a service, and DNS does not resolve it (${code})`
    : code;
}
