import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import type { Rollout } from '../../../../model/status/rollout.js';
import { isImageUpdate, outcomeStateOf } from '../../history/summary.js';
import { getHistory } from './send.js';

/**
 * A command waits for services, so it also sees the release of a later deployment run. Throws if one has changed the `changed` services before the
 * deployment `number` succeeded.
 */
export async function checkNotSuperseded(
  context: CommandContext,
  stack: string,
  number: number,
  changed: readonly Rollout[],
): Promise<void> {
  // A job that only runs again counts as updated.
  const services = changed.filter(({ Mode }) => !Mode.endsWith('job'));
  if (services.length === 0) return;
  const entries = ((await getHistory(context, stack)).Deployments ?? []).filter((one) => !isImageUpdate(one));
  if (entries.some((one) => one.Number === number && outcomeStateOf(one) === 'succeeded')) return;
  for (const { Number: later = 0, Steps = [] } of entries.filter(({ Number: other = 0 }) => other > number)) {
    const names = services.filter(({ ID }) => Steps.some((step) => step.ID === ID)).map(({ Name }) => Name);
    if (names.length === 0) continue;
    throw new CliError(
      `Deployment ${number} was superseded before it finished: deployment ${later} has changed ${names.join(', ')}. To see what runs now: shoal stack history ${stack}`,
    );
  }
}
