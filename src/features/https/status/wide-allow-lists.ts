import { newProblem } from '../../../manager/status/judgement.js';
import { settingOf } from '../../../model/defaults/settings.js';
import type { Problem } from '../../../model/status/report.js';
import type { HttpRoute } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { routesWithWideLists } from '../routes/cluster-sources.js';

export function wideAllowListProblems(view: View, routes: readonly HttpRoute[]): Problem[] {
  if (settingOf('http-allow-lists', view.cluster()) === 'strict') return [];
  const services = new Map(routesWithWideLists(view, routes).map((route) => [route.ServiceID, route.ServiceName]));
  return [...services].map(([serviceID, service]) =>
    newProblem('route-admits-containers', serviceID, {
      Severity: 'warning',
      Message: `the IP allow list of ${service} admits containers of other stacks`,
      Details: 'One of its subnets contains nodes or overlay networks, whose addresses containers use.',
      Remedy:
        'Narrow the list, or adopt the 0.5 defaults, with which it admits only the nodes and overlay subnets that it names.',
      Facts: { service, serviceID },
    }),
  );
}
