import type { Service, ServiceSpec } from '../../model/api-types.js';
import { cloneExact } from '../../model/encoding/int64.js';
import { messageOf } from '../../model/errors.js';
import { isAutoscaled, replicasFollowLoad } from '../../model/service/autoscaling.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { CommandContext } from '../base/context.js';
import { CliError, collectFailures } from '../base/errors.js';
import { dryRunFlag, printPreview } from '../base/output/dry-run.js';
import { parseInteger } from '../base/output/units.js';
import { detach } from './flags/scalar-flags.js';
import { waitForService } from './output/progress.js';
import { getService, postUpdate, previewUpdate } from './requests.js';

/** `SERVICE=REPLICAS`. Throws for anything else. */
function parseScale(word: string): { reference: string; replicas: number } {
  const equals = word.indexOf('=');
  if (equals < 1) {
    throw new CliError(`invalid scale specifier '${word}': use SERVICE=REPLICAS\nSee 'shoal service scale --help'.`);
  }
  const [reference, number] = [word.slice(0, equals), word.slice(equals + 1)];
  try {
    return { reference, replicas: parseInteger(number, 0) };
  } catch (thrown) {
    throw new CliError(`${reference}: invalid replicas value ${number}: ${messageOf(thrown)}`);
  }
}

/** Scales the services one by one, then waits for all of them. Continues after failures and reports them at the end. */
export const serviceScale: CommandSpec = {
  usage: 'SERVICE=REPLICAS [SERVICE=REPLICAS...]',
  flags: [detach, dryRunFlag],
  async run(context, values, words) {
    const scaled: Service[] = [];
    const dryRun = values.get(dryRunFlag);
    const failures = await collectFailures(words, async (word) => {
      const { reference, replicas } = parseScale(word);
      const { service, spec } = await scaledSpec(context, reference, replicas);
      if (dryRun !== undefined) return printPreview(context, await previewUpdate(context, service, spec), dryRun);
      await postUpdate(context, service, spec);
      scaled.push(service);
      context.out.write(`${reference} scaled to ${replicas}\n`);
    });
    for (const { ID, Spec } of values.get(detach) ? [] : scaled) {
      await waitForService(context, ID ?? '', false).catch((thrown: unknown) => {
        if (!(thrown instanceof CliError)) throw thrown;
        failures.push(`${Spec?.Name ?? ID}: ${thrown.message}`);
      });
    }
    if (failures.length > 0) throw new CliError(failures.join('\n'));
  },
};

async function scaledSpec(
  context: CommandContext,
  reference: string,
  replicas: number,
): Promise<{ service: Service; spec: ServiceSpec }> {
  const service = await getService(context, reference);
  const spec = cloneExact(service.Spec ?? {});
  if (isAutoscaled(spec.Labels ?? {}))
    throw new CliError(`${reference}: ${replicasFollowLoad} (service update --scale-min, --scale-max)`);
  if (spec.Mode?.Replicated) spec.Mode.Replicated.Replicas = replicas;
  else if (spec.Mode?.ReplicatedJob) spec.Mode.ReplicatedJob.TotalCompletions = replicas;
  else throw new CliError(`${reference}: scale can only be used with replicated or replicated-job mode`);
  return { service, spec };
}
