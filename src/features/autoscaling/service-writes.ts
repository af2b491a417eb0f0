import { hasUntriedUpdate } from '../../manager/reconcile/updates/own-changes.js';
import type { ServiceRules, ServiceUpdate } from '../../manager/services/service-rules.js';
import { replicasFollowLoad } from '../../model/service/autoscaling.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import { replicasOf, scaledTo, scalePolicyOf } from './scale-policy.js';

// Docker's client sends the whole spec with every update, with the replicas of the compose file or of the moment at which it read the service.

export const autoscalingRules: ServiceRules = {
  created: (service) => ({ ...service, Spec: scaledTo(service.Spec!, replicasOf(service.Spec)) }),
  updated: withKeptReplicas,
  warnings: keptReplicasWarnings,
};

/** `after`, which an update with the spec `given` or a rollback has made of `before`, with the replicas that autoscaling had chosen. */
function withKeptReplicas(after: Service, { before, given, isAutomatic }: ServiceUpdate): Service {
  if (scalePolicyOf(after.Spec) === undefined) return { ...after, ScaleStatus: null };
  const initial = scalePolicyOf(before.Spec) === undefined ? given?.Mode?.Replicated?.Replicas : undefined;
  const Spec = scaledTo(after.Spec!, initial ?? replicasOf(before.Spec));
  // A rollback after a failure takes the previous spec as it is. So that must not be one that has never been tried.
  const rollsBack = isAutomatic || before.OpenRelease?.OtherSpec || Spec.UpdateConfig?.FailureAction === 'rollback';
  const skipsBefore = given !== undefined && rollsBack && awaitsTrial(before);
  const previous = (skipsBefore ? before : after).PreviousSpec;
  return { ...after, Spec, PreviousSpec: previous && scaledTo(previous, replicasOf(Spec)) };
}

const awaitsTrial = (service: Service): boolean =>
  replicasOf(service.Spec) === 0 && scalePolicyOf(service.Spec) !== undefined && hasUntriedUpdate(service);

/** A warning if the update asked for another number of replicas, and did not get it, or if nothing tries it yet. */
function keptReplicasWarnings(after: Service, before: Service, given: ServiceSpec): string[] {
  const { Spec } = after;
  const untried = awaitsTrial(after) ? [`service ${Spec?.Name} is idle: its update begins with the next client`] : [];
  const asked = given.Mode?.Replicated?.Replicas;
  const isIgnored = asked !== undefined && asked !== replicasOf(Spec) && asked !== replicasOf(before.Spec);
  if (!isIgnored || scalePolicyOf(Spec) === undefined) return untried;
  return [...untried, `service ${Spec?.Name} is scaled to ${replicasOf(Spec)}, not ${asked}: ${replicasFollowLoad}`];
}
