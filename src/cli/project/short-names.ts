import type { Service } from '../../model/api-types.js';
import { messageOf } from '../../model/errors.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { stackServiceName } from '../../model/service/stack-service-name.js';
import { encodeFilters } from '../base/client/filter.js';
import type { CommandContext } from '../base/context.js';
import { DaemonError } from '../base/errors.js';
import { findLocalProject } from './find-project.js';

/**
 * The reference with the full name of its service: `shop_web.2` for `web.2`. A service that is itself named `web` comes first.
 * Undefined if no service has either name. IDs are not looked at, because `db` may be the beginning of one.
 */
export async function findFullName(
  { client, err }: CommandContext,
  stack: string | undefined,
  reference: string,
): Promise<string | undefined> {
  const parts = reference.split('.');
  // A key in a Compose file may have dots too; the longest comes first.
  const readings = parts
    .flatMap((_, at) =>
      stack ? { name: stackServiceName(stack, parts.slice(0, at + 1).join('.')), rest: parts.slice(at + 1) } : [],
    )
    .reverse();
  const filters = encodeFilters([parts[0]!, ...readings.map(({ name }) => name)].map((name) => ['name', name]));
  const services = await client.get<Service[]>('/services', { query: { filters } });
  const specOf = (name: string) => services.find(({ Spec }) => Spec?.Name?.toLowerCase() === name.toLowerCase())?.Spec;
  const own = readings.find(({ name }) => specOf(name)?.Labels?.[stackLabel] === stack);
  if (specOf(parts[0]!) === undefined) return own && [own.name, ...own.rest].join('.');
  if (own) err.write(`Warning: using the service named ${parts[0]}, not this project's ${own.name}\n`);
  return reference;
}

/** As `findFullName`, for the project of the working directory. Any other reference is left to the daemon, even if the project is broken. */
export async function expandShortName(context: CommandContext, reference: string): Promise<string> {
  const { stack, problem } = await findLocalProject(context).then(
    (project) => ({ stack: project?.stack, problem: '' }),
    (thrown: unknown) => ({ stack: undefined, problem: messageOf(thrown) }),
  );
  if (!stack && !problem) return reference;
  const full = await findFullName(context, stack, reference).catch((thrown: unknown) => {
    if (thrown instanceof DaemonError) return reference; // the command's own request says what is wrong
    throw thrown;
  });
  if (full === undefined && problem) context.err.write(`Warning: short service names are not available: ${problem}\n`);
  if (full && full !== reference) context.err.write(`Using cluster ${context.client.host}, service ${full}\n`);
  return full ?? reference;
}
