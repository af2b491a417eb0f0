import { isDeepStrictEqual } from 'node:util';
import { earliestOf } from '../../../manager/reconcile/plan/plan.js';
import { hasUntriedUpdate } from '../../../manager/reconcile/updates/own-changes.js';
import { differenceBetween } from '../../../manager/reconcile/updates/spec-match.js';
import { judgeRollout } from '../../../manager/status/judge-service.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { culpritOf, judgeSpec, probation_ms, type SpecOutcome } from '../../../manager/status/spec-outcome.js';
import { isOneOf } from '../../../model/collections.js';
import { isSuspended } from '../../../model/service/downtime.js';
import { isOwnImageUpdate } from '../../../model/service/image-following.js';
import { scheduleOf } from '../../../model/service/schedule.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Deployment, DeploymentOutcome, DeployStep, Service, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { specIn, withNetworkNames } from './entries.js';
import { isImageUpdate, mayHaveWorked, outcomeStateOf } from './summary.js';

// An outcome follows from the stored one and from the services and tasks of now, so a new leader continues where the last one stopped.

/** What a service can say of a deployment. The first that any says counts. */
const states = ['failed', 'superseded', 'pending', 'unknown', 'succeeded'] as const;
type Finding = Omit<SpecOutcome, 'state'> & { state: (typeof states)[number] };

const isUndecided = (entry: Deployment) => isOneOf(outcomeStateOf(entry), ['pending', 'unknown']);

/** Whether the outcome of an image update, or of a stack's latest deployment, can still change. */
export function isOutcomeOpen(entry: Deployment, now_ms: number): boolean {
  if (entry.Outcome === null) return false;
  if (entry.Outcome.State === 'succeeded') return now_ms - Date.parse(entry.CreatedAt) < probation_ms;
  return entry.Outcome.State !== 'superseded' || !isImageUpdate(entry);
}

/** The specs that decide an outcome: as for the waiting command, also those that a deployment left unchanged. */
export function judgedSpecsOf({ Author, Steps, Content }: Deployment): ServiceSpec[] {
  const names = new Set(Steps.filter(({ Kind }) => Kind === 'service').map(({ Name }) => Name));
  return Content!.Services.map(({ Spec }) => Spec!).filter(({ Name }) => Author === null || names.has(Name));
}

/** Of an entry whose outcome is open. `changesAt_ms`: when to look again even if nothing changes. */
export function judgeDeployment(
  view: View,
  entry: Deployment,
  now_ms: number,
): { outcome: DeploymentOutcome; changesAt_ms: number | undefined } {
  const specs = judgedSpecsOf(entry);
  if (specs.some(({ Name }) => isSuspended(view.byName('Service', Name) ?? {})))
    return { outcome: entry.Outcome!, changesAt_ms: undefined };
  const judged = specs.map((spec) => [spec.Name, judgeRecordedSpec(view, entry, spec, now_ms)] as const);
  const anyWorks = judged.some(([, { state }]) => state === 'succeeded');
  const findings = judged.map(([name, finding]): Finding => {
    // It may wait for months, while the releases of the other services work.
    if (finding.isUnplaced && anyWorks) return { ...finding, state: 'unknown', message: `${name} waits for a node` };
    if (!isNotWorking(finding) || !entry.AlreadyBroken.includes(name)) return finding;
    return { ...finding, state: 'unknown', message: `${name} had already stopped working` };
  });
  const [worst] = findings.toSorted((a, b) => states.indexOf(a.state) - states.indexOf(b.state));
  const { state: State = 'succeeded', message: Message = '' } = worst ?? {};
  const hasRecovered = outcomeStateOf(entry) === 'failed' && State === 'unknown' && worst?.isUnplaced;
  const isNews =
    State !== outcomeStateOf(entry) &&
    (isUndecided(entry) || hasRecovered || State === 'failed' || State === 'succeeded');
  return {
    outcome: isNews ? { State, Message } : entry.Outcome!,
    changesAt_ms: earliestOf(findings.flatMap(({ changesAt_ms }) => changesAt_ms ?? [])),
  };
}

/** The outcome that a deployment keeps when the next one follows it. */
export function finalOutcome(view: View, entry: Deployment, now_ms: number): DeploymentOutcome | null {
  const outcome = isOutcomeOpen(entry, now_ms) ? judgeDeployment(view, entry, now_ms).outcome : entry.Outcome;
  return outcome?.State === 'pending' ? { State: entry.Author ? 'superseded' : 'unknown', Message: '' } : outcome;
}

/**
 * The names of the services that do not count against a deployment: those that its command does not wait for, and the unchanged ones
 * that stopped working after a deployment that worked. They must not make a rollback skip every release since. `last`: the deployment before, with its
 * final outcome.
 */
export function findAlreadyBroken(
  view: View,
  last: Deployment | undefined,
  steps: readonly DeployStep[],
  now_ms: number,
): string[] {
  const hasStoppedWorking = ({ Kind, Name, Action }: DeployStep) => {
    if (Kind !== 'service' || Action !== 'none' || !last?.Author || view.byName('Service', Name)?.Stop) return false;
    if (!mayHaveWorked(last) && !last.AlreadyBroken.includes(Name)) return false;
    const spec = specIn(last, Name);
    return spec && isNotWorking(judgeRecordedSpec(view, last, spec, now_ms));
  };
  return steps.filter((step) => step.IsAlreadyBroken || hasStoppedWorking(step)).map(({ Name }) => Name);
}

const isNotWorking = ({ state }: Finding) => state === 'failed' || state === 'pending';

export function judgeRecordedSpec(view: View, entry: Deployment, spec: ServiceSpec, now_ms: number): Finding {
  const service = view.byName('Service', spec.Name);
  if (service === undefined || stackOf(service) !== stackOf(entry))
    return { state: 'superseded', message: `${spec.Name} was removed` };
  const of = { view, service, now_ms };
  const hasImage = imageOf(service.Spec!) === imageOf(spec);
  if (!(isImageUpdate(entry) ? hasImage : hasRecordedSpec(view, service, spec))) {
    // Only the leader's rollback leaves no previous spec.
    const isRolledBack = service.UpdateStatus?.State.startsWith('rollback') && service.PreviousSpec === null;
    if (isRolledBack && isUndecided(entry))
      return {
        state: 'failed',
        message: `${spec.Name} was rolled back: ${culpritOf(of) ?? service.UpdateStatus?.Message}`,
      };
    return { state: 'superseded', message: `${spec.Name} was changed outside this deployment` };
  }
  const finding = scheduleOf(service)
    ? judgeRuns(of, entry)
    : isIdleAndUntried(service)
      ? untried(service)
      : judgeSpec(of);
  // Image updates and deployments are not blamed for each other.
  const isOthersFault = isImageUpdate(entry) ? !isOwnImageUpdate(service) : !hasImage;
  return finding.state === 'failed' && isOthersFault ? { ...finding, state: 'pending', message: '' } : finding;
}

const imageOf = ({ TaskTemplate }: ServiceSpec) => TaskTemplate?.ContainerSpec?.Image;

/** Apart from scaling, restarts, and automatic image updates. */
function hasRecordedSpec(view: View, service: Service, recorded: ServiceSpec): boolean {
  const present = withNetworkNames(view, service.Spec!);
  const [was, is] = [recorded.TaskTemplate!, present.TaskTemplate!];
  is.ForceUpdate = was.ForceUpdate;
  if (scheduleOf(service)) is.ImagePin = was.ImagePin; // a run may look its tag up again
  if (service.FollowedImage?.TakenAt) {
    is.ContainerSpec!.Image = was.ContainerSpec!.Image;
    is.ImagePin = was.ImagePin;
  }
  const reach = ({ Labels, EndpointSpec }: ServiceSpec) => [{ ...Labels }, EndpointSpec?.Ports ?? []];
  return differenceBetween(was, is, false) === 'none' && isDeepStrictEqual(reach(present), reach(recorded));
}

const untried = ({ Spec }: Service): Finding => ({ state: 'unknown', message: `${Spec?.Name} has not run yet` });

const isIdleAndUntried = (service: Service) =>
  service.ScaleStatus !== null && service.Spec?.Mode?.Replicated?.Replicas === 0 && hasUntriedUpdate(service);

/** The runs of a scheduled job say something only about the deployment that changed it. */
function judgeRuns(of: JudgedService, { Steps, CreatedAt }: Deployment): Finding {
  if (!Steps.some(({ ID, Action }) => ID === of.service.ID && Action !== 'none')) return { state: 'succeeded' };
  const runs =
    judgeRollout(of).Runs?.filter(({ StartedAt = '' }) => Date.parse(StartedAt) >= Date.parse(CreatedAt)) ?? [];
  if (runs.some(({ State }) => State === 'complete')) return { state: 'succeeded' };
  const failed = runs.find(({ State }) => State === 'failed');
  return failed
    ? { state: 'failed', message: `${of.service.Spec?.Name}: ${failed.Message || 'its run has failed'}` }
    : untried(of.service);
}
