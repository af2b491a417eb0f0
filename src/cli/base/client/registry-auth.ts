import { spawn } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { encodeRegistryHeader } from '../../../model/encoding/registry-header.js';
import type { CommandContext } from '../context.js';

interface ClientConfig {
  auths?: Record<string, { auth?: string; identitytoken?: string }>;
  credsStore?: string;
  credHelpers?: Record<string, string>;
}

const dockerHubKey = 'https://index.docker.io/v1/';

/** The X-Registry-Auth header with the credentials that `docker login` stored. Undefined when not logged in. */
export async function storedRegistryAuth(context: CommandContext, registry: string): Promise<string | undefined> {
  const login = await storedLogin(context, registry);
  return login && encodeRegistryHeader(JSON.stringify(login));
}

/** What `docker login` stored for a registry; undefined when not logged in. */
export async function storedLogin(
  context: CommandContext,
  registry: string,
): Promise<(RegistryCredentials & { serveraddress: string }) | undefined> {
  const config = await readClientConfig(context);
  const key = registry === 'docker.io' ? dockerHubKey : registry;
  const helper = config.credHelpers?.[key] ?? config.credsStore;
  const login = helper === undefined ? storedCredentials(config, key) : await credentialsFromHelper(helper, key);
  return login && { ...login, serveraddress: key };
}

/** The X-Registry-Config header: all logins, for a builder that does not say which one it needs. */
export async function allRegistryLogins(context: CommandContext): Promise<string> {
  const { auths = {}, credHelpers = {} } = await readClientConfig(context);
  const registries = new Set([...Object.keys(auths), ...Object.keys(credHelpers)]);
  const logins = await Promise.all([...registries].map(async (key) => [key, await storedLogin(context, key)]));
  return encodeRegistryHeader(JSON.stringify(Object.fromEntries(logins.filter(([, login]) => login))));
}

/** Empty when there is none, so that there are no logins. */
async function readClientConfig(context: CommandContext): Promise<ClientConfig> {
  const directory = context.env.DOCKER_CONFIG ?? join(context.env.HOME ?? homedir(), '.docker');
  try {
    return JSON.parse((await context.readFile(join(directory, 'config.json'))).toString('utf8')) as ClientConfig;
  } catch {
    return {};
  }
}

type RegistryCredentials = { username: string; password: string } | { identitytoken: string };

function storedCredentials(config: ClientConfig, key: string): RegistryCredentials | undefined {
  const entry = config.auths?.[key] ?? config.auths?.[`https://${key}`];
  if (entry?.identitytoken) return { identitytoken: entry.identitytoken };
  const decoded = Buffer.from(entry?.auth ?? '', 'base64').toString('utf8');
  const colon = decoded.indexOf(':');
  return colon < 1 ? undefined : { username: decoded.slice(0, colon), password: decoded.slice(colon + 1) };
}

/** Runs `docker-credential-NAME get`, which reads the registry from standard input. */
async function credentialsFromHelper(name: string, key: string): Promise<RegistryCredentials | undefined> {
  if (!/^[\w.-]+$/.test(name)) return undefined;
  const answer = await new Promise<string>((resolve) => {
    const helper = spawn(`docker-credential-${name}`, ['get'], { stdio: ['pipe', 'pipe', 'ignore'] });
    let output = '';
    helper.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
    helper.on('error', () => resolve(''));
    helper.on('close', (code) => resolve(code === 0 ? output : ''));
    helper.stdin.on('error', () => resolve(''));
    helper.stdin.end(key);
  });
  try {
    const { Username, Secret } = JSON.parse(answer) as { Username?: string; Secret?: string };
    if (!Secret) return undefined;
    return Username === '<token>' ? { identitytoken: Secret } : { username: Username ?? '', password: Secret };
  } catch {
    return undefined;
  }
}
