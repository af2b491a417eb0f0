import { relative, sep } from 'node:path';
import {
  noClusterAdvice,
  overridingVariable,
  savedContextsAdvice,
} from '../../../../cli/base/client/choose-endpoint.js';
import { type FlagValues, listFlag, textFlag } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { type FoundProject, findLocalProject } from '../../../../cli/project/find-project.js';
import { envFileFlag } from '../project-flags.js';

export const fileFlag = listFlag('file', 'Path to a Compose file', (path) => path, {
  short: 'f',
  values: 'file',
  defaultText: 'compose.yaml and its override file, here or in a parent directory',
});
export const projectNameFlag = textFlag('project-name', 'Name of the stack', {
  short: 'p',
  values: 'stack',
  defaultText: '"name" in the Compose file, or the name of its directory',
});

/** With forward slashes, which all systems and their shells accept. */
export const relativePath = (path: string, from = process.cwd()) =>
  path === '-' ? path : relative(from, path).replaceAll(sep, '/');

/** `alternative`: the flag to suggest if there is no Compose file. */
export async function requireProject(
  context: CommandContext,
  values: FlagValues,
  alternative: string,
): Promise<FoundProject> {
  const choice = { files: values.get(fileFlag), envFiles: values.get(envFileFlag), name: values.get(projectNameFlag) };
  const project = await findLocalProject(context, choice);
  if (project !== undefined) return project;
  throw new CliError(
    `no compose.yaml or docker-compose.yml in ${process.cwd()} or its parent directories: change to the project's directory, or use ${alternative}`,
  );
}

/** Prints the cluster, stack and files of a command. Throws if the "cluster" is a plain engine, such as Docker Desktop's. */
export async function announceTarget(
  { client, env, err }: CommandContext,
  { stack, files = [], envFiles = [] }: Partial<FoundProject>,
): Promise<void> {
  const { headers } = (await client.stream('/_ping', { version: '' })).resume();
  if (/^(Docker|Libpod)\//.test(String(headers.server))) {
    const variable = overridingVariable(env);
    const hint = variable ? `${variable} is set, and overrides the current context.` : savedContextsAdvice;
    throw new CliError(`${client.host} is a container engine, not a Shoal cluster.\n${hint}\n${noClusterAdvice}`);
  }
  const paths = [...files, ...envFiles].map((path) => relativePath(path)).join(', ');
  err.write(`Using cluster ${client.host}${stack ? `, stack ${stack}` : ''}${paths && ` (${paths})`}\n`);
}
