import { imageNameOf } from '../../model/service/image-pin.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { type DeclaredRoute, declaredRoutes, hostsWithPaths } from '../https/routes/declared-routes.js';
import { guardLabels } from '../https/routes/route-protection.js';
import { anonymousOfRemoved } from './anonymous-losses.js';
import type { DataChange, DataLoss } from './data-change.js';

// `docker stack deploy --prune` renames a service in two requests, and many pipelines remove a stack before they deploy it. So a new service is also
// compared with those in the trash.

/** The removed services of its stack, or without one of its name; the newest first. */
function predecessorsOf(view: View, service: Service): Service[] {
  const stack = stackOf(service);
  return [...view.list('TrashedObject')]
    .filter(({ Service }) => Service && stackOf(Service) === stack)
    .sort((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt))
    .map(({ Service }) => Service!)
    .filter(({ Spec }) => stack !== '' || Spec!.Name === service.Spec!.Name);
}

const routesOf = ({ Spec }: Service) => declaredRoutes(Spec!.Labels);
const guardsOf = ({ labels }: DeclaredRoute) => guardLabels.filter(({ name }) => name in labels);

/** The protected addresses of a removed service that the new one serves to everyone. */
export function reopenedRoutes({ before, after }: DataChange, created: Service): DataLoss[] {
  const routes = routesOf(created);
  if (routes.length === 0) return [];
  const sharesHost = (one: DeclaredRoute) => routes.some(({ hosts }) => hosts.some((host) => one.hosts.includes(host)));
  const old = predecessorsOf(before, created).find((one) => routesOf(one).some(sharesHost));
  if (old === undefined) return [];
  const hasAddress = (view: View, address: string) =>
    [...view.list('Service')].some((one) => one.ID !== created.ID && hostsWithPaths(routesOf(one)).includes(address));
  return routesOf(old).flatMap((former): DataLoss | [] => {
    const [successor] = routes
      .filter(({ hosts }) => hosts.some((host) => former.hosts.includes(host)))
      .filter(({ path }) => path === '/' || `${former.path}/`.startsWith(`${path}/`))
      .sort((a, b) => b.path.length - a.path.length);
    const address = hostsWithPaths([former])[0]!;
    if (!successor || guardsOf(former).length === 0 || guardsOf(successor).length > 0) return [];
    if (hasAddress(before, address) || hasAddress(after, address)) return [];
    const labels = guardsOf(former)
      .map(({ name }) => name)
      .join(' and ');
    return {
      services: [created.Spec!.Name],
      message: `this change serves ${address} to everyone, which the removed service ${old.Spec!.Name} has protected`,
      remedy: `give the route ${labels}; in a stack file, below deploy.labels`,
    };
  });
}

/** The anonymous volumes of a removed service that the new one replaces under another name. */
export function anonymousOfRenamed(change: DataChange, created: Service): DataLoss[] {
  const removed = predecessorsOf(change.before, created);
  if (removed.some(({ Spec }) => Spec!.Name === created.Spec!.Name)) return []; // it gets its own volumes back
  const old = removed.find(
    ({ Spec }) => imageNameOf(Spec) === imageNameOf(created.Spec) && !change.after.byName('Service', Spec!.Name),
  );
  return old ? anonymousOfRemoved(change, old).filter(({ remedy }) => remedy) : [];
}
