import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { hasNewTaskSpec } from '../../model/service/release.js';
import { isJob } from '../../model/service/service-mode.js';
import { isAttachedToHost } from '../../model/service/service-networks.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { updatePolicyOf } from '../reconcile/policy.js';
import { isRouted } from '../reconcile/routed-ports.js';
import { dataOfService } from '../volumes/service-data.js';

// Whether two versions of a service can run at the same time.

/** Where in their containers the service's tasks can write data that outlives them; '' if nowhere. Shared file systems count. */
export function writableDataOf(view: View, spec: ServiceSpec): string {
  const own = dataOfService(view, spec).find(({ isWritable, isDisposable }) => isWritable && !isDisposable);
  const isBorrowing = spec.Labels['shoal.volumes-from']?.split(',').some((source) => !source.endsWith(':ro'));
  return own?.target ?? (isBorrowing ? 'the volumes of another container' : '');
}

/** What only one container at a time can have. */
const exclusiveOption = /^shoal\.(devices|gpus|network-mode|mac-address|networks\..*-address)$/;

/** Why the old task has to stop before the new one starts; '' if it need not. `data`: by `writableDataOf`. */
export function stopFirstCause(view: View, service: Service, data: string): string {
  const spec = service.Spec!;
  if (data !== '') return `it writes data to ${data}`;
  if (!isRouted(view, service)) return 'it has no HTTP route';
  if (spec.TaskTemplate?.LeaseMilliseconds !== undefined) return 'at most one of its tasks may run';
  if (isAttachedToHost(spec)) return 'it uses the host network';
  if (spec.EndpointSpec?.Ports.some(({ PublishMode }) => PublishMode === 'host')) return 'it has a port in host mode';
  const option = Object.keys(spec.Labels).find((name) => exclusiveOption.test(name));
  if (option !== undefined) return `two tasks cannot share its ${option.split('.').at(-1)}`;
  const sidecar = [...view.list('Service')].find(({ Spec }) => namespaceService(Spec!.Labels) === spec.Name);
  return sidecar ? 'another service shares its namespaces' : '';
}

/** For the plan of a deployment. Empty unless the service has a release that replaces its tasks. */
export function describeStrategy(service: Service): string[] {
  const { StartsFirst, StopFirstCause } = service.Release ?? {};
  const { FormerSpecVersion, OtherSpec, Data } = service.OpenRelease ?? {};
  if (!FormerSpecVersion || !hasNewTaskSpec(service) || isJob(service.Spec!.Mode)) return [];
  const { startFirst } = updatePolicyOf(service);
  const asked = 'update_config says so';
  const order = startFirst
    ? `start-first, because ${StartsFirst ? 'it has an HTTP route and no writable data' : asked}`
    : `stop-first, because ${StopFirstCause || asked}`;
  const chosen = service.Spec!.UpdateConfig?.FailureAction;
  const otherwise = OtherSpec
    ? `rollback${Data && `; pause if the new version has changed the files in ${Data}`}`
    : 'pause, because no earlier version is known to work';
  const action = chosen ? `${chosen}, because ${asked}` : otherwise;
  return [`update order: ${order}`, `on failure: ${action}`];
}
