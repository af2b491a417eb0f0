import { filterFlag } from '../../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../../cli/base/command-line/command.js';
import type { Flag, FlagValues } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { findFullName } from '../../../../cli/project/short-names.js';
import { servicePs } from '../../../../cli/service/ps.js';
import { messageOf } from '../../../../model/errors.js';
import { getStackServices } from '../apply/stack-objects.js';
import { printLogsOfServices, stackLogs } from '../logs.js';
import { envFileFlag } from '../project-flags.js';
import { stackPs } from '../ps.js';
import { announceTarget, fileFlag, projectNameFlag, requireProject } from './open-project.js';

const withoutShort = ({ short: _, ...flag }: Flag<unknown>) => flag;

export const projectPs: CommandSpec = {
  usage: '[OPTIONS] [SERVICE...]',
  flags: [
    fileFlag,
    projectNameFlag,
    envFileFlag,
    ...stackPs.flags.map((flag) => (flag === filterFlag ? withoutShort(flag) : flag)),
  ],
  run: withinProject(stackPs.run, servicePs.run),
};

export const projectLogs: CommandSpec = {
  usage: '[OPTIONS] [SERVICE...]',
  flags: [withoutShort(fileFlag), projectNameFlag, envFileFlag, ...stackLogs.flags],
  run: withinProject(stackLogs.run, printLogsOfServices),
};

/** Runs `ofServices` with the full names of the operands, or `ofStack` if there are none. */
function withinProject(ofStack: CommandSpec['run'], ofServices: CommandSpec['run']): CommandSpec['run'] {
  return async (context, values, references) => {
    let problem = '';
    const project = await chooseStack(context, values).catch((thrown: unknown) => {
      if (references.length === 0) throw thrown;
      problem = messageOf(thrown); // full names need no project
      return undefined;
    });
    await announceTarget(context, project ?? {});
    if (project && references.length === 0) return ofStack(context, values, [project.stack]);
    const names = new Set<string>();
    for (const reference of references) {
      const name = await findFullName(context, project?.stack, reference);
      if (name === undefined || name.includes('.'))
        throw new CliError(
          `no such service: ${reference}\n${project ? await describeStack(context, project.stack) : problem}`,
        );
      names.add(name);
    }
    await ofServices(context, values, [...names]);
  };
}

async function chooseStack(context: CommandContext, values: FlagValues): Promise<{ stack: string }> {
  const stack = values.get(projectNameFlag) || context.env.COMPOSE_PROJECT_NAME;
  return stack ? { stack } : requireProject(context, values, '--project-name');
}

async function describeStack(context: CommandContext, stack: string): Promise<string> {
  const names = (await getStackServices(context, stack)).map(({ Spec }) => Spec?.Name).sort();
  return `Stack ${stack} ${names.length > 0 ? `has these services: ${names.join(', ')}` : 'is not deployed'}`;
}
