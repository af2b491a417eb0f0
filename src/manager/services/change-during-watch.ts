import { isDeepStrictEqual } from 'node:util';
import { openCanariesOf } from '../../model/service/canary-status.js';
import { registryOf } from '../../model/service/image-name.js';
import { hasNewTaskSpec, openReleaseOf } from '../../model/service/release.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import { wholeView } from '../../store/view.js';
import { isUpdating } from '../reconcile/policy.js';
import { routedPortsOf } from '../reconcile/routed-ports.js';
import { replacesTasks } from '../reconcile/updates/replaces-tasks.js';
import type { ServiceUpdate } from './service-rules.js';

// A label changes while a release is watched. A requested rollback undoes that change, and a verdict still undoes the release.

/** A route's new port may itself be at fault, and a service with data is not rolled back once it has served. */
export function leavesWatchRunning(after: Service, { before, given, view }: ServiceUpdate): boolean {
  const release = openReleaseOf(before);
  if (!release?.RollsBack || release.Data || !hasNewTaskSpec(before)) return false;
  if (!before.PreviousSpec || isUpdating(before.UpdateStatus) || openCanariesOf(before)) return false;
  if (given?.UpdateConfig?.FailureAction || replacesTasks(before, after.Spec!)) return false;
  if (registryOfSpec(before.Spec!) !== registryOfSpec(before.PreviousSpec)) return false; // its credentials are not kept
  const [was, is] = [before, after].map((service) => routedPortsOf(service, wholeView(view).cluster()));
  return isDeepStrictEqual(was, is);
}

const registryOfSpec = ({ TaskTemplate }: ServiceSpec) => registryOf(TaskTemplate?.ContainerSpec?.Image ?? '');

/** `next` without what the service's release has changed. Later labels stay: they may protect a route. */
export function withoutRelease({ Spec, PreviousSpec, Release }: Service, next: ServiceSpec): ServiceSpec {
  const { TaskTemplate, EndpointSpec, Networks, Labels } = Release!.FormerSpec ?? PreviousSpec!;
  const isChanged = ([name]: [string, string]) => next.Labels[name] !== Spec!.Labels[name];
  const labels = [
    ...Object.entries(Labels).filter((one) => !isChanged(one)),
    ...Object.entries(next.Labels).filter(isChanged),
  ];
  return { ...next, TaskTemplate, EndpointSpec, Networks, Labels: Object.fromEntries(labels) };
}
