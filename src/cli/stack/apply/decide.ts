import type { StackPlan } from '../../../compose/convert/plan.js';
import type { CommandContext } from '../../base/context.js';
import { onlyEndsCronjobRun, withRepeatedJobs } from './jobs.js';
import { networkSteps } from './networks.js';
import { rehearse } from './rehearse.js';
import { type ImageOptions, serviceStep } from './services.js';
import { getStackServices } from './stack-objects.js';
import type { Step } from './steps.js';
import { fileSteps } from './stored-files.js';

export interface DeployOptions extends ImageOptions {
  /** With pruning, the names of the services that stay. */
  kept: readonly string[] | undefined;
}

/**
 * Decides what a deployment does with each object, in the order in which it does it. Changes nothing, and throws if the daemon would refuse a step.
 *
 * An update that changes nothing is left out: it would end the way back of a rollback, and run a job again. Only the daemon can tell, since it fills in
 * defaults, keeps autoscaled replicas, and shows no secret. Where it cannot be asked, everything is updated, as Docker's client does.
 */
export async function decideSteps(
  context: CommandContext,
  stack: string,
  plan: StackPlan,
  options: DeployOptions,
): Promise<Step[]> {
  const candidates = await candidateSteps(context, stack, plan, options);
  const rehearsal = await rehearse(context, candidates, false);
  if (typeof rehearsal === 'string') return candidates;
  const steps = candidates.map((step): Step => {
    const outcome = rehearsal.outcomes.get(step);
    if (outcome === undefined) return step;
    const { Changes: changes = [], Warnings: warnings = [] } = outcome;
    const isSame = step.action === 'update' && (changes.length === 0 || onlyEndsCronjobRun(step, changes));
    return isSame ? { ...step, warnings, action: 'none' } : { ...step, warnings, changes };
  });
  return withRepeatedJobs(context, steps);
}

async function candidateSteps(
  context: CommandContext,
  stack: string,
  { project, files, services, networks }: StackPlan,
  options: DeployOptions,
): Promise<Step[]> {
  const deployed = new Map((await getStackServices(context, stack)).map((one) => [one.Spec?.Name ?? '', one]));
  const pruned = [...deployed.keys()].filter((name) => options.kept?.includes(name) === false).sort();
  const steps: Step[] = [
    // First, so that their ports are free.
    ...pruned.map((name): Step => ({ kind: 'service', name, action: 'remove', existing: deployed.get(name) })),
    ...(await networkSteps(context, stack, networks.own)),
    ...(await fileSteps(context, files)),
  ];
  for (const [spec, entry] of services) {
    const existing = deployed.get(spec.Name ?? '');
    steps.push(await serviceStep(context, stack, project, { spec, entry }, existing, options));
  }
  return steps;
}
