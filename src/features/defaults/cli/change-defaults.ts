import { patiently } from '../../../cli/base/client/patiently.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import { createProgressLines } from '../../../cli/base/output/progress-lines.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { askYesOrNo } from '../../../cli/base/prompt.js';
import { countOf } from '../../../model/wording.js';
import { type ClusterSettings, isUnfinished, type ServiceRestart, type SettingsPlan } from '../responses.js';
import { confirmCommand, settingsPlanText, skippedText } from './plan-text.js';

interface DefaultsChange {
  version: string;
  /** Of the request that `update` sends. */
  body: object;
  update(): Promise<void>;
  isConfirmed: boolean;
  /** Flags of single settings are given too. They must be stored even if they change no value. */
  hasOverrides: boolean;
  dryRun: 'text' | 'json' | undefined;
}

const poll_ms = 500;

/** `swarm update --defaults`: shows the plan, asks, and follows the restarts. Throws `CliError` if the user declines, or a restart fails. */
export async function changeDefaults(context: CommandContext, change: DefaultsChange): Promise<void> {
  const { client, input, out, err } = context;
  const { version, body, dryRun } = change;
  const plan = await client.post<SettingsPlan>('/shoal/settings/plan', { body });
  if (dryRun === 'json') return void out.write(`${JSON.stringify(plan, undefined, 4)}\n`);
  out.write(`${settingsPlanText(plan, version)}\n`);
  printWarnings(context, plan);
  if (dryRun) return void out.write('Dry run: nothing was changed.\n');
  const hasWork = plan.From !== plan.To || plan.Changes.length > 0 || plan.Restarts.some(isUnfinished);
  if (!hasWork && !change.hasOverrides) return void out.write('Nothing to change.\n');
  if (!change.isConfirmed && !(await askYesOrNo(input, err, 'Apply these changes?')))
    throw new CliError('Nothing was changed. To apply the changes without a prompt, add --yes.');

  await change.update().catch((cause: unknown) => {
    if (!(cause instanceof DaemonError) || cause.code !== 'out-of-sequence') throw cause;
    throw new CliError('Nothing was changed, because the cluster has changed since this plan. Repeat the command.', {
      cause,
    });
  });
  const restarts = await interruptible(context, (signal) => followRestarts(context, signal));
  const failed = restarts.find(({ State }) => State === 'failed');
  if (failed) {
    throw new CliError(
      `The settings are changed, but the restart of ${failed.Service} has failed: ${oneLine(failed.Message)}\n` +
        'No further service was restarted. Fix the cause that "shoal status" shows, then repeat this command.',
    );
  }
  out.write(skippedText(restarts, plan.To));
  out.write(`\nThe cluster has the defaults of ${plan.To}.\n`);
  const { length } = plan.Unconfirmed;
  if (length > 0)
    out.write(
      `${countOf(length, 'setting is', 'settings are')} left out. After the checks above: ${confirmCommand(plan, version)}\n`,
    );
}

async function followRestarts(context: CommandContext, signal: AbortSignal): Promise<ServiceRestart[]> {
  const lines = createProgressLines(context.out);
  for (; ; await context.sleep(poll_ms, signal)) {
    const found = await patiently(context, () => context.client.get<ClusterSettings>('/shoal/settings'), signal);
    if (found === undefined)
      throw new CliError('The restarts continue in the background. To follow them, repeat this command.', {
        exitCode: 130,
      });
    for (const { Service, State, Message } of found.Restarts)
      if (State !== 'skipped') lines.show({ id: Service, text: Message ? `${State} (${oneLine(Message)})` : State });
    if (!found.Restarts.some(isUnfinished)) return found.Restarts;
  }
}
