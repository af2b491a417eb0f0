import { booleanFlag, type FlagValues, valueFlag } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { parseDuration } from '../../../../cli/base/output/units.js';
import type { DeployResult, DeployStep } from '../../../../model/api-types.js';
import { quoteShellWord } from '../../../../model/shell-words.js';
import { deploymentLabels } from '../../labels.js';
import { type WaitOptions, waitForStack } from './wait.js';

export const noProgressFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
export const detachFlag = booleanFlag(
  'detach',
  'Exit immediately instead of waiting for the stack services to converge',
  {
    short: 'd',
  },
);
export const timeoutFlag = {
  ...valueFlag(
    'wait-timeout',
    'duration',
    'Maximum time to wait for the services to run before the command fails',
    (text) => parseDuration(text) / 1e6,
    { defaultText: '10m without progress' },
  ),
  isShoalOnly: true,
};
export const waitWatchFlag = {
  ...booleanFlag('wait-watch', 'Also wait for the five minutes in which the release can still be rolled back'),
  isShoalOnly: true,
};
const timeout_ms_default = 600_000;

/** Prints what a deployment has done, and waits for its services as the flags say. */
export async function followDeployment(
  context: CommandContext,
  stack: string,
  { Number: number, Steps = [], RolledBackTo }: DeployResult,
  values: FlagValues,
): Promise<void> {
  printSteps(context, { Steps, RolledBackTo });
  const skipped = Steps.filter(({ IsSkippedJob }) => IsSkippedJob).map(({ Name }) => Name);
  if (RolledBackTo && skipped.length > 0) {
    context.out.write(
      `Skipping jobs: ${skipped.join(', ')}. What they have changed stays. To run them: shoal stack rollback --run-jobs --to ${RolledBackTo} ${stack}\n`,
    );
  }
  if (!values.get(detachFlag)) await waitForSteps(context, stack, number, Steps, values);
}

export async function waitForSteps(
  context: CommandContext,
  stack: string,
  deployment: number | undefined,
  steps: readonly DeployStep[],
  values: FlagValues,
): Promise<void> {
  const services = steps.filter(({ Kind, Action }) => Kind === 'service' && Action !== 'remove');
  const idsOf = (some: DeployStep[]) => some.map(({ ID = '' }) => ID);
  await waitForStack(context, stack, idsOf(services), {
    ...waitOptionsOf(values),
    deployment,
    waitsForWatch: values.get(waitWatchFlag),
    unchanged: new Set(idsOf(services.filter(({ Action }) => Action === 'none'))),
  });
}

/** For the last line of a command, whose exit code 0 otherwise means that the stack serves. */
export function printIfStopped(context: CommandContext, stack: string, { IsStopped }: DeployResult): void {
  if (IsStopped)
    context.out.write(
      `Stack ${stack} is stopped, so nothing runs. To start it: shoal stack start ${quoteShellWord(stack)}\n`,
    );
}

export const waitOptionsOf = (values: FlagValues): WaitOptions => ({
  quiet: values.get(noProgressFlag) ?? false,
  // With `--detach=false` there is no limit unless one is set.
  timeout_ms: values.get(timeoutFlag) ?? (values.has(detachFlag) ? undefined : timeout_ms_default),
  timesOutWithProgress: values.has(timeoutFlag),
});

export function printSteps(context: CommandContext, { Steps = [], RolledBackTo }: DeployResult): void {
  for (const step of Steps) {
    context.out.write(describeStep(step, Boolean(RolledBackTo)));
    if (step.IsSkippedJob && !RolledBackTo) {
      const why = step.IsOutdatedJob
        ? 'this version has already run, and a newer one has run since'
        : 'nothing has changed';
      context.out.write(
        `Skipping job ${step.Name}: ${why}. To run it again, deploy with --run-jobs, or give it the label ${deploymentLabels.jobRun}=always\n`,
      );
    }
    for (const warning of step.Warnings ?? []) context.err.write(`${warning}\n`);
  }
}

/** In the words of Docker's client, which is silent about secrets and configs that exist. It has no rollback of them. */
function describeStep({ Kind, Name, Action = 'none', ID }: DeployStep, isRollback: boolean): string {
  const [removing, creating] = [`Removing ${Kind} ${Name}\n`, `Creating ${Kind} ${Name}\n`];
  if (Kind !== 'service' && Action === 'update' && isRollback) return `Rolling back ${Kind} ${Name}\n`;
  if (Kind !== 'service') return Action === 'create' ? creating : '';
  const texts: Record<string, string> = {
    create: creating,
    remove: removing,
    replace: `${removing}${creating}`,
    update: `Updating service ${Name} (id: ${ID})\n`,
    none: `Service ${Name} is up to date (id: ${ID})\n`,
  };
  return texts[Action] ?? '';
}
