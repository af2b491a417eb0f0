import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileErrorMessage } from '../../../model/text-files.js';
import type { CommandContext } from '../context.js';
import type { RegistryCredentials } from './credential-helper.js';
import { type ClientEnvironment, configField, configText, dockerConfigFolder } from './docker-config.js';

/** Where Docker's client has logins. The keys are registries, as the user or `docker login` wrote them. */
export interface LoginConfig {
  /** Of DOCKER_AUTH_CONFIG, which pipelines set. */
  fromEnvironment: ReadonlyMap<string, RegistryCredentials>;
  fromFile: ReadonlyMap<string, RegistryCredentials>;
  /** The helper of a registry; '': the file. */
  helpers: ReadonlyMap<string, string>;
  /** The helper of all others; '': the file. */
  defaultHelper: string;
}

/** What cannot be read is reported, and has no logins. */
export async function readLoginConfig(context: CommandContext): Promise<LoginConfig> {
  const { env } = context;
  const file = await readConfigFile(context);
  const fromFile = loginsOf(file);
  const named = configField(file, 'credHelpers');
  const helpers = new Map(
    Object.entries(named ?? {}).map(([key, name]) => [key, typeof name === 'string' ? name : '']),
  );
  const isUnconfigured = fromFile.size === 0 && helpers.size === 0;
  return {
    fromEnvironment: loginsOf(parseConfig(context, 'DOCKER_AUTH_CONFIG', env.DOCKER_AUTH_CONFIG ?? '')),
    fromFile,
    helpers,
    defaultHelper: configText(file, 'credsStore') || (isUnconfigured ? platformHelper(env) : ''),
  };
}

async function readConfigFile(context: CommandContext): Promise<unknown> {
  const read = async (path: string) => parseConfig(context, path, (await context.readFile(path)).toString('utf8'));
  const path = join(dockerConfigFolder(context.env), 'config.json');
  try {
    return await read(path);
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== 'ENOENT') return warn(context, fileErrorMessage(path, thrown));
  }
  if (context.env.DOCKER_CONFIG) return undefined;
  // Clients before version 23, as Debian 12's, fall back to this file, which has the logins alone.
  return { auths: await read(join(context.env.HOME || homedir(), '.dockercfg')).catch(() => undefined) };
}

function parseConfig(context: CommandContext, source: string, text: string): unknown {
  try {
    return text.trim() === '' ? undefined : JSON.parse(text);
  } catch {
    return warn(context, `${source} is not valid JSON`); // the parser's message would quote a password
  }
}

function warn({ err }: CommandContext, reason: string): undefined {
  err.write(`WARNING: cannot read registry credentials: ${reason}\n`);
}

function loginsOf(config: unknown): Map<string, RegistryCredentials> {
  return new Map(Object.entries(configField(config, 'auths') ?? {}).map(([key, entry]) => [key, credentialsOf(entry)]));
}

/** `auth` is `USER:PASSWORD` in base64, and wins over the fields of these names. */
function credentialsOf(entry: unknown): RegistryCredentials {
  const [, username = configText(entry, 'username'), password = configText(entry, 'password')] =
    /^([^:]+):\0*(.*?)\0*$/s.exec(Buffer.from(configText(entry, 'auth'), 'base64').toString('utf8')) ?? [];
  const [identitytoken, registrytoken] = [configText(entry, 'identitytoken'), configText(entry, 'registrytoken')];
  return {
    ...(username && { username }),
    ...(password && { password }),
    ...(identitytoken && { identitytoken }),
    ...(registrytoken && { registrytoken }),
  };
}

/** The keychain that Docker's client uses while its configuration has nothing about logins; '' if its helper is not installed. */
function platformHelper({ Path = '', PATH = Path }: ClientEnvironment): string {
  const isInstalled = (program: string) => PATH.split(delimiter).some((at) => at && existsSync(join(at, program)));
  if (process.platform === 'win32') return isInstalled('docker-credential-wincred.exe') ? 'wincred' : '';
  const ofLinux = isInstalled('pass') ? 'pass' : 'secretservice';
  const name = process.platform === 'darwin' ? 'osxkeychain' : ofLinux;
  return isInstalled(`docker-credential-${name}`) ? name : '';
}
