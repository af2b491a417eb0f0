import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** A way to store a login, and what a client sends with an image then. */
export interface LoginCase {
  name: string;
  image?: string;
  config: object;
  authConfig?: object;
  /** Undefined: no login. */
  sent: object | undefined;
}

export const loginRegistry = 'registry.example.com:5000';
const hub = 'https://index.docker.io/v1/';
const auth = (text: string) => ({ auth: Buffer.from(text).toString('base64') });
const stored = auth('me:secret');
const me = { username: 'me', password: 'secret' };
const ofHelper = (name: string, key = loginRegistry) => ({ username: name, password: `for ${key}` });
const under = (key: string, sent: object | undefined, image?: string): LoginCase => ({
  name: `the key ${key}${image ? ` for ${image}` : ''}`,
  config: { auths: { [key]: stored } },
  sent,
  ...(image && { image }),
});
const inFile = (entry: object) => ({ auths: { [loginRegistry]: entry } });

export const loginCases: readonly LoginCase[] = [
  under(loginRegistry, me),
  under(`https://${loginRegistry}`, me),
  under(`http://${loginRegistry}/v1/`, me),
  under(`${loginRegistry}/team`, me),
  under('registry.example.com', undefined),
  under(`https://${loginRegistry}0`, undefined),
  under('Registry.Example.com', me, 'Registry.Example.com/web'),
  under('https://[::1]:5000/v2/', me, '[::1]:5000/web'),
  under(hub, me, 'team/web'),
  under(hub, me, 'index.docker.io/team/web'),
  under(hub, undefined),
  under('docker.io', undefined, 'team/web'),
  {
    name: 'the exact key beside a URL',
    config: { auths: { [`https://${loginRegistry}`]: auth('other:x'), [loginRegistry]: stored } },
    sent: me,
  },
  { name: 'fields for user and password', config: inFile(me), sent: me },
  { name: 'field names in capitals', config: { Auths: { [loginRegistry]: { Auth: stored.auth } } }, sent: me },
  { name: 'a password with colons', config: inFile(auth('me:a:ü\0')), sent: { username: 'me', password: 'a:ü' } },
  {
    name: 'an identity token',
    config: inFile({ ...auth('me:'), identitytoken: 't' }),
    sent: { username: 'me', identitytoken: 't' },
  },
  { name: 'a registry token', config: inFile({ registrytoken: 't' }), sent: { registrytoken: 't' } },
  { name: 'a store', config: { ...inFile(stored), credsStore: 'one' }, sent: ofHelper('one') },
  { name: 'a store, for Docker Hub', image: 'web', config: { credsStore: 'one' }, sent: ofHelper('one', hub) },
  { name: 'a store without a name', config: { ...inFile(stored), credsStore: '' }, sent: me },
  { name: 'a store that has no login', config: { ...inFile(stored), credsStore: 'empty' }, sent: undefined },
  { name: 'a store with a token', config: { credsStore: 'token' }, sent: { identitytoken: `for ${loginRegistry}` } },
  {
    name: 'a helper beside a store',
    config: { credsStore: 'one', credHelpers: { [loginRegistry]: 'two' } },
    sent: ofHelper('two'),
  },
  {
    name: 'a helper without a name beside a store',
    config: { ...inFile(stored), credsStore: 'one', credHelpers: { [loginRegistry]: '' } },
    sent: me,
  },
  { name: 'the keychain of the platform', config: {}, sent: ofHelper('pass') },
  { name: 'DOCKER_AUTH_CONFIG', config: { credsStore: 'one' }, authConfig: inFile(stored), sent: me },
  {
    name: 'DOCKER_AUTH_CONFIG with another registry',
    config: inFile(stored),
    authConfig: { auths: { 'other.example.com': auth('other:x') } },
    sent: me,
  },
];

/** Writes the case's configuration and the credential helpers into `folder`. Returns the variables for a client. */
export function prepareLogins(folder: string, { config, authConfig }: Pick<LoginCase, 'config' | 'authConfig'>) {
  mkdirSync(join(folder, 'bin'), { recursive: true });
  const write = (name: string, text: string) =>
    writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  for (const name of ['one', 'two', 'pass', 'token']) {
    const login = `{"Username":"${name === 'token' ? '<token>' : name}","Secret":"for %s"}`;
    write(
      `docker-credential-${name}`,
      `[ $1 = list ] && echo '{"listed.example.com":""}' || printf '${login}' "$(cat)"`,
    );
  }
  write('docker-credential-empty', 'echo credentials not found in native keychain; exit 1');
  write('docker-credential-locked', 'echo the keychain is locked; exit 1');
  write('pass', '');
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config));
  return {
    DOCKER_CONFIG: folder,
    DOCKER_AUTH_CONFIG: authConfig === undefined ? '' : JSON.stringify(authConfig),
    PATH: `${join(folder, 'bin')}:${process.env.PATH}`,
  };
}

/** The credentials in a header X-Registry-Auth; undefined if it has none. */
export function credentialsIn(header: unknown): object | undefined {
  const { serveraddress, ...credentials } = JSON.parse(Buffer.from(String(header ?? ''), 'base64').toString() || '{}');
  return Object.keys(credentials).length === 0 ? undefined : credentials;
}
