import { splitKeyValues } from '../../model/shell-words.js';
import { fileErrorMessage } from '../../model/text-files.js';
import { dockerConfigFolder } from '../base/client/docker-config.js';
import { addContext } from '../base/client/docker-contexts.js';
import { parseHost } from '../base/client/host-address.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, textFlag, valueFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { switchContext } from './contexts.js';

const endpointForm = 'host=ADDRESS[,ca=FILE][,cert=FILE,key=FILE]';

function parseEndpoint(text: string, before: Record<string, string> = {}): Record<string, string> {
  const fields = { ...before };
  for (const { key, value } of splitKeyValues(text)) {
    if (!value || !['host', 'ca', 'cert', 'key'].includes(key)) throw new Error(`use ${endpointForm}`);
    fields[key] = value;
  }
  return fields;
}

const endpointFlag = valueFlag('docker', 'endpoint', `Manager to connect to: ${endpointForm}`, parseEndpoint);
const descriptionFlag = textFlag('description', 'Description of the context');
const useFlag = booleanFlag('use', 'Make the new context the current one', { isShoalOnly: true });

export const contextCreate: CommandSpec = {
  usage: '[OPTIONS] CONTEXT',
  flags: [descriptionFlag, endpointFlag, useFlag],
  async run(context, values, [name = '']) {
    const { host, ...files } = values.get(endpointFlag) ?? {};
    if (host === undefined)
      throw new CliError('specify the address of a manager: --docker host=ssh://USER@SERVER', { exitCode: 125 });
    parseHost(host);
    const pems = new Map<string, Buffer>();
    for (const [kind, path] of Object.entries(files)) {
      const pem = await context.readFile(path).catch((thrown: unknown) => {
        throw new CliError(`--docker ${kind}: ${fileErrorMessage(path, thrown)}`, { cause: thrown });
      });
      if (!pem.includes('-----BEGIN ')) throw new CliError(`--docker ${kind}: ${path} is not a PEM file in UTF-8`);
      pems.set(kind, pem);
    }
    addContext(dockerConfigFolder(context.env), { name, host, description: values.get(descriptionFlag) ?? '' }, pems);
    context.out.write(`${name}\n`);
    if (values.get(useFlag)) switchContext(context, name);
  },
};
