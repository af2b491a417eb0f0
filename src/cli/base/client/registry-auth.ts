import { memoized } from '../../../model/collections.js';
import { encodeRegistryHeader } from '../../../model/encoding/registry-header.js';
import type { CommandContext } from '../context.js';
import { credentialsFromHelper, type RegistryCredentials, registriesOfHelper } from './credential-helper.js';
import { readLoginConfig } from './login-config.js';

// Finds the login of a registry where Docker's client does: in DOCKER_AUTH_CONFIG, else with the registry's helper or the default one, else in config.json.

type StoredLogin = RegistryCredentials & { serveraddress: string };

const dockerHubKey = 'https://index.docker.io/v1/';

/** Read once for a command, so that its warnings appear once. */
const configOf = memoized(readLoginConfig);

/** The X-Registry-Auth header with the credentials that `docker login` stored. Undefined when not logged in. */
export async function storedRegistryAuth(context: CommandContext, registry: string): Promise<string | undefined> {
  const login = await storedLogin(context, registry);
  return login && encodeRegistryHeader(JSON.stringify(login));
}

/** What `docker login` stored for a registry (`HOST[:PORT]`); undefined when not logged in. */
export function storedLogin(context: CommandContext, registry: string): Promise<StoredLogin | undefined> {
  return loginByKey(context, registry === 'docker.io' || registry === 'index.docker.io' ? dockerHubKey : registry);
}

/** The X-Registry-Config header: all logins, for a builder that does not say which one it needs. */
export async function allRegistryLogins(context: CommandContext): Promise<string> {
  const { fromEnvironment, fromFile, helpers, defaultHelper } = await configOf(context);
  const stored = defaultHelper === '' ? fromFile.keys() : await registriesOfHelper(context, defaultHelper);
  const logins: Record<string, StoredLogin | undefined> = {};
  // One after the other: a helper may ask for a passphrase.
  for (const key of new Set([...stored, ...helpers.keys(), ...fromEnvironment.keys()])) {
    logins[key] = await loginByKey(context, key);
  }
  return encodeRegistryHeader(JSON.stringify(logins));
}

async function loginByKey(context: CommandContext, key: string): Promise<StoredLogin | undefined> {
  const { fromEnvironment, fromFile, helpers, defaultHelper } = await configOf(context);
  const helper = helpers.get(key) ?? helpers.get(key.toLowerCase()) ?? defaultHelper;
  const credentials =
    entryOf(fromEnvironment, key) ??
    (helper === '' ? entryOf(fromFile, key) : await credentialsFromHelper(context, helper, key));
  return Object.keys(credentials ?? {}).length === 0 ? undefined : { ...credentials, serveraddress: key };
}

/** An entry may also be named by a URL of the registry, such as `https://registry.example.com/v2/`. */
function entryOf(logins: ReadonlyMap<string, RegistryCredentials>, key: string): RegistryCredentials | undefined {
  const hostOf = (name: string) => name.replace(/^[a-z][\w+.-]*:\/\/(?:[^/]*@)?/i, '').split('/')[0]!;
  return logins.get(key) ?? [...logins].find(([name]) => hostOf(name).toLowerCase() === key.toLowerCase())?.[1];
}
