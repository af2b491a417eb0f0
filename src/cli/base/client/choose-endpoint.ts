import { existsSync } from 'node:fs';
import { type FlagValues, textFlag } from '../command-line/flag.js';
import { CliError } from '../errors.js';
import { readClientTLS } from './client-tls.js';
import { type ClientEnvironment, dockerConfigFolder } from './docker-config.js';
import { currentContextName, type Endpoint, readContext } from './docker-contexts.js';
import { defaultHost } from './host-address.js';

/** Stands for no context: the daemon is that of the environment, or of this machine. */
export const defaultContext = 'default';

export const contextFlag = textFlag(
  'context',
  'Name of the Docker context to use (overrides SHOAL_HOST, DOCKER_HOST and "docker context use")',
  { short: 'c' },
);

/**
 * The daemon of a command, in the order of Docker's client: `--context` or `-H` (`host`), SHOAL_HOST, DOCKER_HOST, DOCKER_CONTEXT, the context
 * that `docker context use` chose, this machine's. Throws `CliError`.
 */
export function chooseEndpoint(
  host: string | undefined,
  flags: FlagValues,
  env: ClientEnvironment,
  isNode = () => existsSync(defaultHost.slice('unix://'.length)),
): Endpoint {
  const flagged = flags.get(contextFlag);
  if (flagged && host !== undefined) {
    throw new CliError('conflicting options: either specify --host or --context, not both', { exitCode: 125 });
  }
  const named = host ?? (env.SHOAL_HOST || env.DOCKER_HOST || undefined);
  const withoutContext = () => ({ host: named ?? defaultHost, tls: readClientTLS(env, flags) });
  const folder = dockerConfigFolder(env);
  const requested = flagged || (named === undefined ? env.DOCKER_CONTEXT : defaultContext);
  const name = requested || currentContextName(folder) || defaultContext;
  if (name === defaultContext) return withoutContext();
  const endpoint = readContext(folder, name);
  // On a node, a current context for an engine of the same machine (rootless, Docker Desktop) was chosen for `docker` alone.
  if (!requested && (endpoint === undefined || isLocalEngine(endpoint)) && isNode()) return withoutContext();
  if (endpoint !== undefined) return endpoint;
  throw new CliError(
    `context ${JSON.stringify(name)} not found in ${folder}: "docker context ls" lists those that exist`,
  );
}

function isLocalEngine({ host }: Endpoint): boolean {
  return host.startsWith('unix://') && !host.endsWith('/shoal.sock');
}
