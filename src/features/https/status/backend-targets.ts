import { isTaskWanted, runsOnLiveNode } from '../../../manager/status/service-slots.js';
import { joinHostPort } from '../../../model/network/host-port.js';
import { containerPortOf, parseBackendID } from '../../../model/service/http-backends.js';
import type { HttpBackend, HttpRoute, Task } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import { backendsOf, externalServerID } from '../upstreams/url-backend.js';

export type ServicePort = NonNullable<ReturnType<typeof parseBackendID>>;

/** One place to which a backend sends requests. */
export interface BackendTarget {
  /** For the reader of the view: `SERVICE:PORT`, or the host and port of an external server. */
  name: string;
  /** Undefined for an external server. */
  tasks: ServicePort | undefined;
  /** By which proxies report an external server. */
  serverID: string;
}

export function targetsOf(view: View, route: HttpRoute, backend: HttpBackend | null | undefined): BackendTarget[] {
  if (!backend) return [];
  const { Servers = [{ RouteID: backend.RouteID, Host: '', Port: 0, Address: '' }], DefinedBy } =
    backend.Upstream ?? {};
  const seesURL = !view.stackLimit || view.get('Service', DefinedBy || route.ServiceID) !== undefined;
  return Servers.map(({ RouteID, Host, Port, Address }, index) => {
    const tasks = parseBackendID(RouteID);
    const service = tasks && view.get('Service', tasks.serviceID)?.Spec?.Name;
    const ofURL =
      seesURL && Host ? joinHostPort({ host: Address || Host, port: Port }) : 'a server outside of the stack';
    const name = service ? `${service}:${currentPortOf(view, tasks) ?? '(its exposed port)'}` : ofURL;
    return { name, tasks, serverID: externalServerID(backend, index) };
  });
}

export const authTargetsOf = (view: View, route: HttpRoute): BackendTarget[] =>
  route.Steps.flatMap(({ ForwardAuth }) => targetsOf(view, route, ForwardAuth?.Backend));

/** The ids of the services whose tasks get requests from these routes. */
export function targetServicesOf(view: View, routes: readonly HttpRoute[]): Set<string> {
  const targets = routes.flatMap((route) => backendsOf(route).flatMap((backend) => targetsOf(view, route, backend)));
  return new Set(targets.flatMap(({ tasks }) => tasks?.serviceID ?? []));
}

export const servingTasksOf = (view: View, serviceID: string): Task[] =>
  [...view.tasksOfService(serviceID)].filter((task) => isTaskWanted(task) && runsOnLiveNode(wholeView(view), task));

const exposedEntryOf = ({ Http }: Task, { port, isOfURL }: ServicePort) =>
  Http?.Ports.find(({ Port, Exposed }) => Exposed && Port === port && !isOfURL);

/** The port of the task that gets the requests; 0 if it has none. */
export const portOnTask = (task: Task, target: ServicePort): number =>
  containerPortOf(task, exposedEntryOf(task, target) ?? { Port: target.port });

/** That of the newest task, preferably one that runs. Undefined while it depends on an image that no node has looked at, or that exposes none. */
export function currentPortOf(view: View, target: ServicePort): number | undefined {
  const serving = servingTasksOf(view, target.serviceID);
  const [task] = (serving.length > 0 ? serving : [...view.tasksOfService(target.serviceID)]).sort(
    (a, b) => b.CreatedIndex - a.CreatedIndex,
  );
  if (!task) return target.port || undefined;
  const isPending = exposedEntryOf(task, target) && !task.Status?.ImagePorts && !task.Status?.RunningAt;
  return (!isPending && portOnTask(task, target)) || undefined;
}
