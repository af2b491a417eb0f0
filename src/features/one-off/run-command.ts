import { objectPath } from '../../cli/base/client/client.js';
import { storedRegistryAuth } from '../../cli/base/client/registry-auth.js';
import type { CommandSpec } from '../../cli/base/command-line/command.js';
import { booleanFlag, choiceFlag, textFlag, valueFlag } from '../../cli/base/command-line/flag.js';
import { CliError } from '../../cli/base/errors.js';
import { expandShortName } from '../../cli/project/short-names.js';
import { getService } from '../../cli/service/requests.js';
import { registryOf } from '../../model/service/image-name.js';
import { splitWords } from '../../model/shell-words.js';
import { processFlags, processRequest } from '../task-access/cli/process-flags.js';
import { runRemoteProcess } from '../task-access/cli/remote-process.js';
import { volumeModes } from './terms.js';

const entrypoint = valueFlag(
  'entrypoint',
  'command',
  'Override the entrypoint of the service and its image ("" for none)',
  (line) => (line.trim() === '' ? [''] : splitWords(line)),
);
const image = textFlag('image', "Use this image instead of the service's");
const node = textFlag('node', 'Run the task on this node', { values: 'node' });
const volumes = {
  ...choiceFlag(
    'volumes',
    `Access to the service's volumes and bind mounts: "read-only", "share" (writable, even while other tasks use them) or "none"`,
    volumeModes,
    'read-only',
  ),
  defaultText: 'read-only, but writable at 0 replicas',
};
const withRegistryAuth = booleanFlag(
  'with-registry-auth',
  "Pull the image with your registry credentials instead of the service's",
);
/** For those who are used to `docker compose run --rm`. */
const remove = booleanFlag('rm', 'Has no effect: the task is always removed');

export const oneOffCommand: CommandSpec = {
  usage: '[OPTIONS] SERVICE[.SLOT] [COMMAND] [ARG...]',
  flags: [...processFlags, entrypoint, image, node, remove, volumes, withRegistryAuth],
  optionsFirst: true,
  async run(context, values, [service = '', ...words]) {
    // Other options may be meant for the entry point.
    if (/^--(?:volumes|image|node|entrypoint)(?:=|$)/.test(words[0] ?? '')) {
      throw new CliError(`${words[0]} must go before the service. To pass it to the entrypoint, put -- before it`, {
        exitCode: 125,
      });
    }
    const request = {
      ...(await processRequest(context, values, words)),
      Entrypoint: values.get(entrypoint),
      Image: values.get(image),
      Node: values.get(node),
      Volumes: values.get(volumes),
    };
    const reference = await expandShortName(context, service);
    const headers: Record<string, string> = {};
    if (values.get(withRegistryAuth)) {
      const name =
        request.Image || (await getService(context, reference.split('.')[0]!)).Spec?.TaskTemplate?.ContainerSpec?.Image;
      headers['X-Registry-Auth'] = (await storedRegistryAuth(context, registryOf(name ?? ''))) ?? '';
    }
    await runRemoteProcess(context, `/shoal${objectPath('services', reference, 'run')}`, request, headers);
  },
};
