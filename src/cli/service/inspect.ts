import type { Service } from '../../model/api-types.js';
import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { CommandContext } from '../base/context.js';
import { CliError, DaemonError, isNotFound } from '../base/errors.js';
import { inspectFormatFlag, inspectObjects, prettyFlag } from '../base/output/inspect.js';

export const serviceInspect: CommandSpec = {
  usage: '[OPTIONS] SERVICE [SERVICE...]',
  flags: [inspectFormatFlag, prettyFlag],
  run: (context, values, references) =>
    inspectObjects<Service>(context, values, references, {
      message: 'Service',
      get: (reference) =>
        context.client
          .get<Service>(objectPath('services', reference), { query: { insertDefaults: true } })
          .catch((thrown) => {
            throw isNotFound(thrown)
              ? new DaemonError(404, thrown.message, `Error: no such service: ${reference}`)
              : thrown;
          }),
      async pretty(service) {
        const { describeService } = await import('./output/pretty.js');
        return describeService(service, context.clock.now(), await networkNames(context, service));
      },
    }),
};

/** Fetches the names of the service's networks. Networks that cannot be inspected are shown by ID. */
async function networkNames(context: CommandContext, service: Service): Promise<Map<string, string>> {
  const names = new Map<string, string>();
  for (const { Target } of service.Spec?.TaskTemplate?.Networks ?? []) {
    try {
      const { Name } = await context.client.get<{ Name?: string }>(objectPath('networks', Target ?? ''));
      names.set(Target ?? '', Name ?? '');
    } catch (thrown) {
      if (!(thrown instanceof CliError)) throw thrown;
    }
  }
  return names;
}
