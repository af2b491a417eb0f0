import type { Service, Task } from '../../model/api-types.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { resolveSelf } from '../node/common.js';
import { noResolveFlag, noTruncFlag, printTasks, taskFormatFlag, taskQuietFlag } from './output/task-list.js';

export const servicePs: CommandSpec = {
  usage: '[OPTIONS] SERVICE [SERVICE...]',
  flags: [filterFlag, taskFormatFlag, noResolveFlag, noTruncFlag, taskQuietFlag],
  async run(context, values, references) {
    const { ids, missing } = await findServices(context, references);
    if (ids.length === 0) throw new CliError(missing.join('\n'));
    const pairs: [string, string][] = ids.map((id) => ['service', id]);
    for (const [key, value] of values.get(filterFlag) ?? []) {
      pairs.push([key, key === 'node' ? await resolveSelf(context, value) : value]);
    }
    const tasks = await context.client.get<Task[]>('/tasks', { query: { filters: encodeFilters(pairs) } });
    await printTasks(context, tasks, values);
    if (missing.length > 0) throw new CliError(missing.join('\n'));
  },
};

/** Finds services by ID, name or unique ID prefix. */
async function findServices(
  context: CommandContext,
  references: readonly string[],
): Promise<{ ids: string[]; missing: string[] }> {
  const named = (key: string) => encodeFilters(references.map((reference) => [key, reference]));
  const [byID, byName] = await Promise.all([
    context.client.get<Service[]>('/services', { query: { filters: named('id') } }),
    context.client.get<Service[]>('/services', { query: { filters: named('name') } }),
  ]);
  const ids: string[] = [];
  const missing: string[] = [];
  for (const reference of references) {
    const found =
      byID.find(({ ID }) => ID === reference) ??
      byName.find(({ Spec }) => Spec?.Name === reference) ??
      findByIDPrefix(byID, reference);
    if (found === undefined) missing.push(`no such service: ${reference}`);
    else if (!ids.includes(found.ID ?? '')) ids.push(found.ID ?? '');
  }
  return { ids, missing };
}

function findByIDPrefix(services: readonly Service[], start: string): Service | undefined {
  const found = services.filter(({ ID }) => start !== '' && ID?.startsWith(start));
  if (found.length > 1) throw new CliError(`multiple services found with provided prefix: ${start}`);
  return found[0];
}
