import { compareCodeUnits } from '../../../src/model/text.js';
import type { Route, Task } from '../../../src/model/types.js';
import { buildRoute, portsByRouteID } from '../../../src/network/routes/published-routes.js';
import type { View } from '../../../src/store/view.js';

/**
 * The routes of `view`, computed anew, which `RouteTable` is held against: one for each ingress port of each service, in order of id. Its endpoints are the tasks that run, are to keep running, and have
 * an address for the port, in order of task id.
 * If two services claim one port (the store rejects that, but a plan may lag behind it), the one with the lower id gets it.
 */
export function publishedRoutes(view: View): Route[] {
  const routes = new Map<string, Route>();
  for (const service of view.list('Service')) {
    let tasks: Task[] | undefined;
    for (const [id, port] of portsByRouteID(service)) {
      const owner = routes.get(id);
      if (owner !== undefined && owner.ServiceID <= service.ID) continue;
      tasks ??= [...view.tasksOfService(service.ID)].sort((a, b) => compareCodeUnits(a.ID, b.ID));
      routes.set(id, buildRoute(service, id, port, tasks));
    }
  }
  return [...routes.values()].sort((a, b) => compareCodeUnits(a.ID, b.ID));
}
