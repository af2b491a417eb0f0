import { failingHostsIn } from '../../../manager/status/failing-hosts.js';
import { newProblem } from '../../../manager/status/judgement.js';
import { isTaskWanted, runsOnLiveNode } from '../../../manager/status/service-slots.js';
import { groupBy } from '../../../model/collections.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import type { Problem } from '../../../model/status/report.js';
import { explainNotListening } from '../../../model/task/readiness.js';
import type { HttpRoute } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';

export const backendPortOf = ({ Backend }: HttpRoute): number => Number(Backend?.RouteID.split('/').at(-1) ?? 0);

/** Tells why routes that the proxies serve do not work. */
export class RouteFailures {
  readonly #reported: ReadonlySet<string>;

  constructor(private readonly view: View) {
    this.#reported = new Set(failingHostsIn(view).map(({ ServiceID, Host }) => `${ServiceID} ${Host}`));
  }

  /** '' if nothing is known against the route. */
  describe(route: HttpRoute): string {
    const [task] = this.#servingTasks(route);
    if (!task && route.Backend && this.#isRestarting(route)) return 'no task runs: the last one has failed';
    if (task && !this.#hasListener(route)) return `${task.Name} ${explainNotListening(task)?.text}`;
    return this.#failingHosts(route).length > 0 ? 'most requests get a 5xx response' : '';
  }

  /** One for each service. A refused route, and one without a task that listens, have problems of their own. */
  problems(routes: readonly HttpRoute[]): Problem[] {
    const failing = routes.filter(
      (route) => this.#failingHosts(route).length > 0 && !route.Refusal && this.#hasListener(route),
    );
    return Array.from(
      groupBy(failing, ({ ServiceID }) => ServiceID),
      ([serviceID, own]) => {
        const service = own[0]!.ServiceName;
        const hosts = [...new Set(own.flatMap((route) => this.#failingHosts(route)))].filter(Boolean);
        return newProblem('route-failing', serviceID, {
          Severity: 'error',
          Message: `Most requests to ${service} fail${hosts.length > 0 ? `: ${abbreviatedList(hosts)}` : ''}`,
          Details:
            'They get a 5xx response from the program, or from the proxy if the program sends no valid response.',
          Remedy:
            "If this began with an update, roll that back; --health-http stops such updates. Otherwise check that the route's port and protocol are the program's, and read its log:",
          Command: `shoal service logs --tail 20 ${service}`,
          Facts: { service, serviceID, hosts: hosts.join(',') },
        });
      },
    );
  }

  #isRestarting({ ServiceID }: HttpRoute): boolean {
    return [...this.view.tasksOfService(ServiceID)].some((task) => isTaskWanted(task) && task.Failures.length > 0);
  }

  #failingHosts({ ServiceID, Hosts }: HttpRoute): string[] {
    return (Hosts.length > 0 ? Hosts : ['']).filter((host) => this.#reported.has(`${ServiceID} ${host}`));
  }

  #servingTasks({ ServiceID }: HttpRoute) {
    return [...this.view.tasksOfService(ServiceID)].filter(
      (task) => isTaskWanted(task) && runsOnLiveNode(wholeView(this.view), task),
    );
  }

  #hasListener(route: HttpRoute): boolean {
    return this.#servingTasks(route).some(({ Status }) => !Status?.Listening?.Closed.includes(backendPortOf(route)));
  }
}
