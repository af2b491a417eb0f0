import type { LabelMap } from '../../../model/labels/label-row.js';
import { parseBackendID } from '../../../model/service/http-backends.js';
import { isEveryAddress, portLabelNames } from '../../../model/service/shoal-labels.js';
import type { HttpRoute, PortConfig, Service, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { guardsOf } from './bypassed-guards.js';
import { declaredRoutes } from './declared-routes.js';
import { targetPortOfRoute } from './own-routes.js';
import { routeLabels } from './route-labels.js';
import { guardLabels } from './route-protection.js';

/** A published port at which everyone reaches what a route protects. */
export interface UnguardedPort {
  service: Service;
  port: PortConfig;
}

const publicPortsOf = ({ EndpointSpec }: ServiceSpec) =>
  (EndpointSpec?.Ports ?? []).filter(({ Protocol, HostIPs }) => Protocol === 'tcp' && isEveryAddress(HostIPs));

/** The spec's ports that bypass the routes of these labels. A route that waits for its secret counts too. */
export function portsBypassing(labels: LabelMap, spec: ServiceSpec): PortConfig[] {
  const targets = declaredRoutes(labels)
    .filter((route) => guardLabels.some(({ name }) => name in route.labels))
    .map((route) => ({ port: targetPortOfRoute(route), isNamed: routeLabels.port.name in route.labels }));
  // Without the label the image decides, and managers do not see images.
  return publicPortsOf(spec).filter(({ TargetPort }) =>
    targets.some(({ port, isNamed }) => port !== undefined && (port === TargetPort || !isNamed)),
  );
}

/** Of the services in `view`. `routes`: all of the cluster, since a Traefik router may get its guards from any service. */
export function unguardedPorts(view: View, routes: readonly HttpRoute[]): UnguardedPort[] {
  const backends = Map.groupBy(
    routes.flatMap(
      (route) => (route.Backend && guardsOf(route).length > 0 && parseBackendID(route.Backend.RouteID)) || [],
    ),
    ({ serviceID }) => serviceID,
  );
  return [...view.list('Service')].flatMap((service) => {
    const spec = service.Spec!;
    const ofRouters = publicPortsOf(spec).filter(({ TargetPort }) =>
      backends.get(service.ID)?.some(({ port }) => port === TargetPort),
    );
    return [...new Set([...portsBypassing(spec.Labels, spec), ...ofRouters])].map((port) => ({ service, port }));
  });
}

export const describeUnguarded = ({ service, port }: UnguardedPort): string =>
  `${service.Spec!.Name} publishes its port ${port.TargetPort} to everyone, which bypasses the authentication or IP allow list of its route`;

/** The label that closes the port to other machines. */
export const closingLabel = ({ port }: UnguardedPort): string => `${portLabelNames(port)[0]}=127.0.0.1`;
