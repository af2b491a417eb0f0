import { isDeepStrictEqual } from 'node:util';
import { buildOf } from '../../../manager/services/release.js';
import { judgeProgress } from '../../../manager/status/judge-service.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { ServiceSlots } from '../../../manager/status/service-slots.js';
import { isSkippedJob } from '../../../model/service/release-jobs.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Deployment, ServiceSpec } from '../../../model/types.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { stacksDirectory, uploadDigestsOf } from '../../../model/volume/project-mounts.js';
import { specIn } from '../history/entries.js';
import { mayHaveWorked, outcomeStateOf } from '../history/summary.js';
import { userDeploymentsOf } from '../history/user-deployments.js';

interface JobRun {
  entry: Deployment;
  spec: ServiceSpec;
}

/** Whether the job has already run as `next` describes it, and a newer version has run since. An old migration may refuse the newer schema. */
export function isOutdatedJob(of: JudgedService, next: ServiceSpec): boolean {
  if (mayGetCodeFromHost(next)) return false;
  const isUnchanged = doesSameWork(of.service.Spec!, next);
  if (isUnchanged && !isSkippedJob(of.service) && !judgeProgress(new ServiceSlots(of)).FinalFailure) return false;
  // A run that has refused the schema does not make its version the current one.
  const attempts = runsOf(of);
  const runs = attempts.filter(({ entry, spec }) => outcomeStateOf(entry) !== 'failed' || !hasSameCode(spec, next));
  const last = runs.at(-1);
  if (last && hasSameCode(last.spec, next)) return false;
  const isNewestAttempt = attempts.slice(-1).some(({ spec }) => hasSameCode(spec, next));
  if (isNewestAttempt && !runs.some(({ spec }) => hasSameCode(spec, next))) return false; // it has only ever failed
  if (isUnchanged && isSkippedJob(of.service)) return true; // its run may have left the history
  if (last === undefined || last.entry.RolledBackTo) return false;
  const firstOfLast = runs.findIndex(({ spec }) => hasSameCode(spec, last.spec));
  return runs
    .slice(0, firstOfLast)
    .some(
      ({ entry, spec }) => doesSameWork(spec, next) && mayHaveWorked(entry) && !entry.AlreadyBroken.includes(next.Name),
    );
}

/** `git pull` changes such files without a trace in the spec. */
const mayGetCodeFromHost = ({ TaskTemplate }: ServiceSpec) =>
  hostMountsOf(TaskTemplate).some(({ path }) => !isPathWithin(path, stacksDirectory));

/** The oldest first. */
function runsOf({ view, service }: JudgedService): JobRun[] {
  return userDeploymentsOf(view, stackOf(service)).flatMap((entry) => {
    const spec = specIn(entry, service.Spec!.Name);
    const hasRun =
      entry.Author === null ||
      entry.Steps.some(
        ({ Kind, Name, IsSkippedJob }) => Kind === 'service' && Name === service.Spec!.Name && !IsSkippedJob,
      );
    return spec && hasRun ? { entry, spec } : [];
  });
}

/** Where migrations can come from. Variables and secrets do not count: a job usually shares them with its application. */
const codeOf = (spec: ServiceSpec) => [
  buildOf(spec),
  uploadDigestsOf(spec.TaskTemplate),
  spec.TaskTemplate?.ContainerSpec?.Configs.map(({ ConfigID }) => ConfigID),
];
const commandOf = ({ TaskTemplate }: ServiceSpec) => [
  TaskTemplate?.ContainerSpec?.Command,
  TaskTemplate?.ContainerSpec?.Args,
];

const hasSameCode = (a: ServiceSpec, b: ServiceSpec) => isDeepStrictEqual(codeOf(a), codeOf(b));
const doesSameWork = (a: ServiceSpec, b: ServiceSpec) =>
  hasSameCode(a, b) && isDeepStrictEqual(commandOf(a), commandOf(b));
