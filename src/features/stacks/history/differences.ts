import { isDeepStrictEqual } from 'node:util';
import { complete } from '../../../model/encoding/codec.js';
import { hasGoneBack } from '../../../model/service/release.js';
import { runsCurrentImage } from '../../../model/service/schedule-labels.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Deployment, PreviewChange, Service, StackContent } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { serviceChanges } from '../deploy/object-changes.js';
import { contentOf } from './entries.js';

/** The names of the services that only one of the two has, or that have a change which `counts`. Forced updates and logins never do. */
function differingServices(
  view: View,
  contents: readonly [StackContent, StackContent],
  counts: (change: PreviewChange, service: string) => boolean = () => true,
): string[] {
  const [earlier, later] = contents.map(({ Services }) => new Map(Services.map(({ Spec }) => [Spec!.Name, Spec])));
  return [...new Set([...earlier!.keys(), ...later!.keys()])].filter((name) => {
    const [was, is] = [earlier!.get(name), later!.get(name)];
    if (!was || !is) return true;
    const changes = serviceChanges(view, complete('Service', { Spec: was }), complete('Service', { Spec: is }));
    return changes.some((change) => change.Field !== 'TaskTemplate.ForceUpdate' && counts(change, name));
  });
}

/** The services that have been changed since a deployment, other than by scaling and by what the leader does. */
export function servicesChangedSince(view: View, entry: Deployment): string[] {
  const isUnrecorded = ({ Field }: PreviewChange, name: string) => {
    if (Field !== 'TaskTemplate.ContainerSpec.Image') return Field !== 'Mode.Replicated.Replicas';
    const service = view.byName('Service', name);
    return !service?.FollowedImage?.TakenAt && !runsCurrentImage(service?.Spec?.Labels ?? {});
  };
  // Its release may be trying the previous version.
  const isOnTrial = (service: Service | undefined) =>
    service !== undefined && hasGoneBack(service) && service.OpenRelease!.ID === entry.ID;
  const differing = differingServices(view, [entry.Content!, contentOf(view, stackOf(entry))], isUnrecorded);
  return differing.filter((name) => !isOnTrial(view.byName('Service', name)));
}

/** One that only ran a job again, or tried a failed update once more, is nothing to go back to. */
export function contentsDiffer(view: View, one: StackContent, other: StackContent): boolean {
  const hasSameFiles = isDeepStrictEqual([one.Secrets, one.Configs], [other.Secrets, other.Configs]);
  return !hasSameFiles || differingServices(view, [one, other]).length > 0;
}
