import { failingHostsIn, hasFailingHost } from '../../../manager/status/failing-hosts.js';
import { newProblem } from '../../../manager/status/judgement.js';
import { isTaskWanted } from '../../../manager/status/service-slots.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import { showsMaintenancePage } from '../../../model/service/downtime.js';
import { parseBackendID } from '../../../model/service/http-backends.js';
import type { Problem } from '../../../model/status/report.js';
import { explainNotListening } from '../../../model/task/readiness.js';
import type { HttpRoute, Service } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import { httpRoutesOf } from '../routes/http-routes.js';
import { portOnTask, servingTasksOf } from './backend-targets.js';
import { BackendFailures } from './failing-backends.js';

/** Whether the service's requests were seen to fail, and `shoal status` has a problem that explains it. */
export function failsRequests(view: View, { ID: serviceID, UpdateStatus }: Service): boolean {
  if (UpdateStatus?.State === 'paused' && hasReason(UpdateStatus, 'release-requests-failed')) return true;
  if (!hasFailingHost(view, serviceID)) return false;
  const routes = httpRoutesOf(wholeView(view)).filter(({ ServiceID }) => ServiceID === serviceID);
  return [new RouteFailures(view), new BackendFailures(view)].some((one) => one.problems(routes).length > 0);
}

/** Tells why routes that the proxies serve do not work. */
export class RouteFailures {
  readonly #reported: ReadonlySet<string>;
  readonly #backends: BackendFailures;

  constructor(private readonly view: View) {
    this.#backends = new BackendFailures(view);
    this.#reported = new Set(failingHostsIn(view).map(({ ServiceID, Host }) => `${ServiceID} ${Host}`));
  }

  /** '' if nothing is known against the route. */
  describe(route: HttpRoute): string {
    if (showsMaintenancePage(this.view.get('Service', route.ServiceID))) return 'visitors get the maintenance page';
    const why = this.#backends.describe(route) || this.#describeTasks(route);
    if (why) return why;
    return this.#failingHosts(route).length > 0 ? 'most requests get a 5xx response' : '';
  }

  /** One for each service. A refused route, and one whose backend is known to fail, have problems of their own. */
  problems(routes: readonly HttpRoute[]): Problem[] {
    const failing = routes.filter(
      (route) =>
        this.#failingHosts(route).length > 0 &&
        !route.Refusal &&
        !this.#backends.describe(route) &&
        this.#hasListener(route),
    );
    return Array.from(
      Map.groupBy(failing, ({ ServiceID }) => ServiceID),
      ([serviceID, own]) => {
        const service = own[0]!.ServiceName;
        const hosts = [...new Set(own.flatMap((route) => this.#failingHosts(route)))].filter(Boolean);
        return newProblem('route-failing', serviceID, {
          Severity: 'error',
          Message: `Most requests to ${service} fail${hosts.length > 0 ? `: ${abbreviatedList(hosts)}` : ''}`,
          Details:
            'Clients get a 5xx response from the application, or from the proxy if the application sends no valid response.',
          Remedy:
            "If this began with an update, roll that back; --health-http stops such updates. Otherwise check that the route's port and protocol match the application, and read its log:",
          Command: own[0]!.Backend?.Upstream
            ? `shoal route ls --filter service=${service}`
            : `shoal service logs --tail 20 ${service}`,
          Facts: { service, serviceID, hosts: hosts.join(',') },
        });
      },
    );
  }

  #describeTasks(route: HttpRoute): string {
    const target = tasksBehind(route);
    if (!target) return '';
    const [task] = servingTasksOf(this.view, target.serviceID);
    if (task) return this.#hasListener(route) ? '' : `${task.Name} ${explainNotListening(task)?.text}`;
    const isRestarting = [...this.view.tasksOfService(target.serviceID)].some(
      (one) => isTaskWanted(one) && one.Failures.length > 0,
    );
    return isRestarting ? 'no task runs: the last one has failed' : '';
  }

  #failingHosts({ ServiceID, Hosts }: HttpRoute): string[] {
    return (Hosts.length > 0 ? Hosts : ['']).filter((host) => this.#reported.has(`${ServiceID} ${host}`));
  }

  #hasListener(route: HttpRoute): boolean {
    const target = tasksBehind(route);
    return (
      !target ||
      servingTasksOf(this.view, target.serviceID).some(
        (task) => !task.Status?.Listening?.Closed.includes(portOnTask(task, target)),
      )
    );
  }
}

const tasksBehind = ({ Backend }: HttpRoute) => parseBackendID(Backend?.RouteID ?? '');
