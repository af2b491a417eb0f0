import { existsSync } from 'node:fs';
import { type FlagValues, textFlag } from '../command-line/flag.js';
import { CliError } from '../errors.js';
import { readClientTLS } from './client-tls.js';
import { type ClientEnvironment, dockerConfigFolder } from './docker-config.js';
import {
  contextNotFound,
  defaultContext,
  dockerContextName,
  type Endpoint,
  listContexts,
  readContext,
  shoalContextName,
} from './docker-contexts.js';
import { defaultHost } from './host-address.js';

export const contextFlag = textFlag(
  'context',
  'Name of the Docker context to use (overrides SHOAL_HOST, DOCKER_HOST and the current context)',
  { short: 'c', values: 'context' },
);

/** For a machine that is no node and knows no cluster. */
export const noClusterAdvice =
  'To create a cluster on a server: shoal swarm init ssh://USER@SERVER\n' +
  'To use an existing cluster: shoal context create --use --docker host=ssh://USER@SERVER NAME';

export const savedContextsAdvice =
  'To list the saved clusters: shoal context ls\nTo choose one: shoal context use NAME';

export interface ChosenEndpoint extends Endpoint {
  /** Added to the errors that show that no Shoal daemon is there. */
  advice?: (() => string) | undefined;
}

const hasOwnSocket = () => existsSync(defaultHost.slice('unix://'.length));

/** The variable that takes precedence over `shoal context use`, if one is set. */
export const overridingVariable = (env: ClientEnvironment) =>
  ['SHOAL_HOST', 'DOCKER_HOST', 'DOCKER_CONTEXT'].find((name) => env[name]);

/** The context of commands without `--context` and `-H`. */
export function currentContextName(env: ClientEnvironment, isNode = hasOwnSocket): string {
  if (env.SHOAL_HOST || env.DOCKER_HOST) return defaultContext;
  const folder = dockerConfigFolder(env);
  const chosen = env.DOCKER_CONTEXT || shoalContextName(folder);
  if (chosen) return chosen;
  const name = dockerContextName(folder) || defaultContext;
  if (name === defaultContext || !isNode()) return name;
  // On a node, a current context for an engine of the same machine (rootless, Docker Desktop) was chosen for `docker` alone.
  const endpoint = readContext(folder, name);
  return endpoint === undefined || isLocalEngine(endpoint) ? defaultContext : name;
}

export const defaultContextHost = (env: ClientEnvironment) => env.SHOAL_HOST || env.DOCKER_HOST || defaultHost;

/**
 * The daemon of a command, in the order of Docker's client: `--context` or `-H` (`host`), SHOAL_HOST, DOCKER_HOST, DOCKER_CONTEXT, the context
 * that `shoal context use` chose, that of `docker context use`, this machine's. Throws `CliError`.
 */
export function chooseEndpoint(
  host: string | undefined,
  flags: FlagValues,
  env: ClientEnvironment,
  isNode = hasOwnSocket,
): ChosenEndpoint {
  const flagged = flags.get(contextFlag);
  if (flagged && host !== undefined) {
    throw new CliError('conflicting options: either specify --host or --context, not both', { exitCode: 125 });
  }
  const folder = dockerConfigFolder(env);
  const name = flagged || (host === undefined ? currentContextName(env, isNode) : defaultContext);
  const endpoint =
    name === defaultContext
      ? { host: host ?? defaultContextHost(env), tls: readClientTLS(env, flags) }
      : readContext(folder, name);
  if (endpoint === undefined) throw contextNotFound(folder, name);
  const isRequested = flagged || host !== undefined || overridingVariable(env) !== undefined;
  if (isRequested || !(endpoint.host === defaultHost || isLocalEngine(endpoint)) || isNode()) return endpoint;
  const advice = () =>
    listContexts(folder).every(isLocalEngine) ? noClusterAdvice : `${savedContextsAdvice}\n${noClusterAdvice}`;
  if (endpoint.host.startsWith('npipe://'))
    throw new CliError(
      `context ${JSON.stringify(name)} is this machine's Docker Engine, not a Shoal cluster.\n${advice()}`,
    );
  return { ...endpoint, advice };
}

function isLocalEngine({ host }: { host: string }): boolean {
  return /^(unix|npipe):\/\//.test(host) && !host.endsWith('/shoal.sock');
}
