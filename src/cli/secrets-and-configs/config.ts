import type { CommandSpec } from '../base/command-line/command.js';
import {
  createInspectCommand,
  createLsCommand,
  createRmCommand,
  labelFlag,
  readContent,
  templateDriverFlag,
} from './common.js';

const labels = labelFlag('Config labels');

export const configCreate: CommandSpec = {
  usage: '[OPTIONS] CONFIG file|-',
  flags: [labels, templateDriverFlag],
  async run(context, values, [name, path = '-']) {
    const template = values.get(templateDriverFlag) ?? '';
    const { ID } = await context.client.post<{ ID: string }>('/configs/create', {
      body: {
        Name: name,
        Labels: Object.fromEntries(values.get(labels) ?? []),
        Data: (await readContent(context, path)).toString('base64'),
        ...(template === '' ? {} : { Templating: { Name: template } }),
      },
    });
    context.out.write(`${ID}\n`);
  },
};

export const configLs = createLsCommand('config');
export const configInspect = createInspectCommand('config', 'Config');
export const configRm = createRmCommand('config');
