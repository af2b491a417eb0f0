import {
  currentContextName,
  defaultContextHost,
  overridingVariable,
  savedContextsAdvice,
} from '../base/client/choose-endpoint.js';
import { dockerConfigFolder } from '../base/client/docker-config.js';
import {
  defaultContext,
  listContexts,
  removeContext,
  type StoredContext,
  shoalContextName,
  useContext,
} from '../base/client/docker-contexts.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { CommandContext } from '../base/context.js';
import { forEachReference } from '../base/errors.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { compareNames } from '../base/output/name-order.js';

const listing = (current: string): ListFormat<StoredContext> => ({
  table: ['Name', 'Description', 'DockerEndpoint'],
  id: ({ name }) => name,
  columns: [
    {
      name: 'Name',
      header: 'NAME',
      value: ({ name }) => name,
      cell: ({ name }) => (name === current ? `${name} *` : name),
    },
    { name: 'Current', header: 'CURRENT', value: ({ name }) => name === current },
    { name: 'Description', header: 'DESCRIPTION', value: ({ description }) => description },
    { name: 'DockerEndpoint', header: 'ENDPOINT', value: ({ host }) => host },
  ],
});

export const contextLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag, { ...quietFlag, usage: 'Only show context names' }],
  async run({ env, out }, values) {
    const rows = [
      { name: defaultContext, host: defaultContextHost(env), description: 'SHOAL_HOST, DOCKER_HOST or this machine' },
      ...listContexts(dockerConfigFolder(env)),
    ].sort((a, b) => compareNames(a.name, b.name));
    out.write(await formatList(listing(currentContextName(env)), rows, values));
  },
};

/** Makes a context the current one, says so, and warns if a variable takes precedence. */
export function switchContext({ env, err }: CommandContext, name: string): void {
  useContext(env, name);
  err.write(`Current context is now ${JSON.stringify(name)}\n`);
  if (currentContextName(env) !== name)
    err.write(
      `Warning: ${overridingVariable(env)} overrides the current context. Unset it, or pass --context ${name}\n`,
    );
}

export const contextUse: CommandSpec = {
  usage: 'CONTEXT',
  flags: [],
  async run(context, _values, [name = '']) {
    switchContext(context, name);
    context.out.write(`${name}\n`);
  },
};

export const contextRm: CommandSpec = {
  usage: 'CONTEXT [CONTEXT...]',
  flags: [],
  run: ({ env, out, err }, _values, names) =>
    forEachReference(names, async (name) => {
      const wasCurrent = !overridingVariable(env) && name === shoalContextName(dockerConfigFolder(env));
      removeContext(env, name);
      out.write(`${name}\n`);
      if (wasCurrent) err.write(`No saved context is current now.\n${savedContextsAdvice}\n`);
    }),
};
