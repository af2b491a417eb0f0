import { judgeService } from '../../../manager/status/judge-service.js';
import { judgeSpec } from '../../../manager/status/spec-outcome.js';
import { rollbackShown_ms } from '../../../manager/status/update-report.js';
import { ShoalError } from '../../../model/errors.js';
import { scheduleOf } from '../../../model/service/schedule.js';
import type { Deployment, DeployStep } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import { contentsDiffer, servicesChangedSince } from './differences.js';
import { deploymentsOf, userDeploymentsOf } from './entries.js';
import { describeOutcome, isImageUpdate, mayHaveWorked, outcomeStateOf } from './summary.js';

/** Those that differ from the last one, the newest first. Comparing large stacks is slow, so it ends at the first that may have worked. */
export function rollbackCandidates(view: View, deployments: readonly Deployment[]): Deployment[] {
  const [last, ...earlier] = deployments.toReversed();
  const candidates: Deployment[] = [];
  for (const one of earlier) {
    if (!contentsDiffer(view, one.Content!, last!.Content!)) continue;
    candidates.push(one);
    if (mayHaveWorked(one)) break;
  }
  return candidates;
}

const hasFailed = (entry: Deployment) => outcomeStateOf(entry) === 'failed';

/** A superseded deployment is the last resort. */
export const lastWorking = (candidates: readonly Deployment[]): Deployment | undefined =>
  candidates.find(mayHaveWorked) ?? candidates.find((one) => !hasFailed(one));

const isImageInUse = (view: View, { Name, Image }: DeployStep) =>
  view.byName('Service', Name)?.Spec?.TaskTemplate?.ContainerSpec?.Image === Image;

/** The services that still have the image of an automatic update that has failed. `entries`: of one stack. */
export function servicesWithFailedImage(view: View, entries: readonly Deployment[]): string[] {
  return entries
    .filter((one) => isImageUpdate(one) && hasFailed(one))
    .flatMap(({ Steps }) => Steps)
    .filter((step) => isImageInUse(view, step))
    .map(({ Name }) => Name);
}

/** If the latest deployment worked, and an update since does not: the entry before that update, and a warning that names the services. */
function findLaterFailure(view: View, entries: readonly Deployment[], now_ms: number) {
  const since = entries.slice(entries.findLastIndex((one) => !isImageUpdate(one)));
  if (!mayHaveWorked(since[0]!)) return undefined;
  const withFailedImage = servicesWithFailedImage(view, since);
  const failedAt = since.findIndex((one) => servicesWithFailedImage(view, [one]).length > 0);
  // A rollback to an image update restores its images, which must downgrade no service that works.
  const downgradesNoOther = (one: Deployment) =>
    !isImageUpdate(one) || one.Steps.every((step) => withFailedImage.includes(step.Name) || isImageInUse(view, step));
  const target = since
    .slice(0, failedAt < 0 ? undefined : failedAt)
    .filter(mayHaveWorked)
    .findLast(downgradesNoOther);
  if (target === undefined) return undefined; // a stack of Docker's client has only image updates
  const changed = servicesChangedSince(view, target).filter((name) => isBroken(view, name, now_ms));
  const names = [...new Set([...withFailedImage, ...changed])];
  const update = (of: string[]) => `update of ${of.join(', ')} that came after deployment ${target.Number}`;
  if (names.length > 0) return { target, warning: `Undoing the ${update(names)} and does not work` };
  const undone = target
    .Content!.Services.map(({ Spec }) => Spec!.Name)
    .filter((name) => wasJustUndone(view, name, target, now_ms));
  if (undone.length === 0) return undefined;
  return {
    target,
    warning: `The ${update(undone)} was already rolled back. To go back further, name a deployment with --to`,
  };
}

/** An owner who reacts to a failed `service update` may not know that the leader has undone it. */
function wasJustUndone(view: View, name: string, last: Deployment, now_ms: number): boolean {
  const { Release, UpdateStatus } = view.byName('Service', name) ?? {};
  if (!Release?.Message || view.get('Deployment', Release.DeploymentID)) return false;
  return Date.parse(UpdateStatus?.StartedAt ?? '') > Math.max(Date.parse(last.CreatedAt), now_ms - rollbackShown_ms);
}

function isBroken(view: View, name: string, now_ms: number): boolean {
  const service = view.byName('Service', name);
  if (service === undefined || scheduleOf(service)) return false;
  const { state } = judgeSpec({ view, service, now_ms });
  return state === 'failed' || (state === 'pending' && judgeService({ view, service, now_ms }).problems.length > 0);
}

/** The deployment with this number, or for 0 the default one. Throws `ShoalError` if there is none. */
export function chooseRollbackTarget(
  view: View,
  stack: string,
  number: number,
  now_ms: number,
): { target: Deployment; warnings: string[] } {
  const all = deploymentsOf(view, stack);
  if (all.length === 0) throw new ShoalError('not-found', `stack ${stack} has no deployment history`);
  const skipsFailed = number === 0;
  const later = skipsFailed
    ? findLaterFailure(wholeView(view), deploymentsOf(wholeView(view), stack), now_ms)
    : undefined;
  if (later !== undefined) {
    const { Number: last } = later.target;
    return { target: all.find((one) => one.Number === last)!, warnings: [later.warning] };
  }
  const candidates = skipsFailed
    ? rollbackCandidates(view, userDeploymentsOf(view, stack))
    : all.filter((one) => one.Number === number);
  const [previous] = candidates;
  if (previous === undefined) {
    const missing = skipsFailed ? `earlier deployment that differs from the last one` : `deployment ${number}`;
    throw new ShoalError('not-found', `stack ${stack} has no ${missing}: its history has ${describeNumbers(all)}`);
  }
  const command = (to: Deployment) => `shoal stack rollback --to ${to.Number} ${stack}`;
  const working = lastWorking(candidates);
  const target = skipsFailed ? working : previous;
  if (target === undefined) {
    const last = userDeploymentsOf(view, stack).at(-1)!;
    const advice = mayHaveWorked(last)
      ? `To undo changes made since the last deployment, for example by "service update": ${command(last)}`
      : `To deploy the newest of them anyway: ${command(previous)}`;
    throw new ShoalError(
      'failed-precondition',
      `every earlier deployment of stack ${stack} that differs from the last one has failed. ${advice}`,
    );
  }
  const skipped = candidates.slice(0, candidates.indexOf(target));
  const warnings = skipped.map((one) => `Skipping deployment ${one.Number}: ${describeOutcome(one)}`);
  const latest = userDeploymentsOf(view, stack).at(-1);
  if (skipsFailed && latest?.Outcome?.IsRolledBack)
    warnings.push(
      `Deployment ${latest.Number} was already rolled back. To go back further, name a deployment with --to`,
    );
  if (outcomeStateOf(target) !== 'succeeded')
    warnings.push(`Deployment ${target.Number} is not known to have worked. Its outcome: ${describeOutcome(target)}`);
  return { target, warnings };
}

function describeNumbers(all: readonly Deployment[]): string {
  const numbers = all.map((one) => one.Number);
  const [first, last] = [numbers[0]!, numbers.at(-1)!];
  if (first === last) return `only ${last}`;
  return last - first < numbers.length ? `${first} to ${last}` : numbers.join(', ');
}
