import type { CommandSpec } from '../base/command-line/command.js';
import { textFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import {
  createInspectCommand,
  createLsCommand,
  createRmCommand,
  labelFlag,
  readContent,
  templateDriverFlag,
} from './common.js';

const driverFlag = textFlag('driver', 'Secret driver', { short: 'd' });
const labels = labelFlag('Secret labels');

export const secretCreate: CommandSpec = {
  usage: '[OPTIONS] SECRET [file|-]',
  flags: [driverFlag, labels, templateDriverFlag],
  async run(context, values, [name, path]) {
    const driver = values.get(driverFlag) ?? '';
    const template = values.get(templateDriverFlag) ?? '';
    if (driver !== '' && path !== undefined) throw new CliError('when using secret driver secret data must be empty');
    if (driver === '' && path === undefined) throw new CliError('either a file or "-" for standard input is required');
    const data = path === undefined ? undefined : await readContent(context, path);
    const { ID } = await context.client.post<{ ID: string }>('/secrets/create', {
      body: {
        Name: name,
        Labels: Object.fromEntries(values.get(labels) ?? []),
        ...(data === undefined ? {} : { Data: data.toString('base64') }),
        ...(driver === '' ? {} : { Driver: { Name: driver } }),
        ...(template === '' ? {} : { Templating: { Name: template } }),
      },
    });
    context.out.write(`${ID}\n`);
  },
};

export const secretLs = createLsCommand('secret');
export const secretInspect = createInspectCommand('secret', 'Secret');
export const secretRm = createRmCommand('secret');
