import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryReadFile } from '../../../model/optional-file.js';
import { tryParseJSON } from '../../../model/text.js';
import { fileErrorMessage } from '../../../model/text-files.js';
import { CliError } from '../errors.js';
import type { ClientTLS } from './client-tls.js';
import { type ClientEnvironment, configField, configText, dockerConfigFolder } from './docker-config.js';

// The contexts in the directory of Docker's client, in its format. Both programs share them, but each has its own current one.

/** Stands for no context: the daemon is that of the environment, or of this machine. */
export const defaultContext = 'default';

export interface Endpoint {
  host: string;
  tls: ClientTLS | undefined;
}

export interface StoredContext {
  name: string;
  host: string;
  description: string;
}

/** Not a field of config.json: `docker login` drops the fields that it does not know. */
const choicePath = (folder: string) => join(folder, 'shoal', 'current-context');

function contextDirectory(folder: string, part: 'meta' | 'tls', name: string): string {
  const id = process.getBuiltinModule('node:crypto').hash('sha256', name);
  return join(folder, 'contexts', part, id);
}

const metaPath = (folder: string, name: string) => join(contextDirectory(folder, 'meta', name), 'meta.json');
const tlsPath = (folder: string, name: string, kind: string) =>
  join(contextDirectory(folder, 'tls', name), 'docker', `${kind}.pem`);
const endpointOf = (meta: unknown) => configField(configField(meta, 'Endpoints'), 'docker');

export const hasContext = (folder: string, name: string) =>
  name === defaultContext || existsSync(metaPath(folder, name));

/** The name that `shoal context use` chose; '' for none. */
export const shoalContextName = (folder: string): string => tryReadFile(choicePath(folder))?.trim() ?? '';

/** The name that `docker context use` chose; '' for none. A config.json that cannot be read has none, as in Docker. */
export function dockerContextName(folder: string): string {
  return configText(tryParseJSON(tryReadFile(join(folder, 'config.json'))), 'currentContext');
}

/** Undefined if there is no such context. Throws `CliError` if its files are damaged. */
export function readContext(folder: string, name: string): Endpoint | undefined {
  const path = metaPath(folder, name);
  const text = readContextFile(name, path);
  if (text === undefined) return undefined;
  const endpoint = endpointOf(tryParseJSON(text));
  const host = configText(endpoint, 'Host');
  if (host === '') throw new CliError(`context ${JSON.stringify(name)}: ${path} names no Docker endpoint`);
  const [ca, cert, key] = ['ca', 'cert', 'key'].map((kind) => readContextFile(name, tlsPath(folder, name, kind)));
  const isVerified = configField(endpoint, 'SkipTLSVerify') !== true;
  const hasTLS = !isVerified || (ca ?? cert ?? key) !== undefined;
  return { host, tls: hasTLS ? { ca, cert, key, rejectUnauthorized: isVerified } : undefined };
}

function readContextFile(name: string, path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new CliError(`context ${JSON.stringify(name)}: ${fileErrorMessage(path, error)}`, { cause: error });
  }
}

/** Leaves out contexts whose files are damaged. */
export function listContexts(folder: string): StoredContext[] {
  const parent = join(folder, 'contexts', 'meta');
  return (existsSync(parent) ? readdirSync(parent) : [])
    .map((id) => tryParseJSON(tryReadFile(join(parent, id, 'meta.json'))))
    .map((meta) => ({
      name: configText(meta, 'Name'),
      host: configText(endpointOf(meta), 'Host'),
      description: configText(configField(meta, 'Metadata'), 'Description'),
    }))
    .filter(({ name }) => name !== '');
}

/** `pems`: the content of `ca`, `cert` and `key`. Throws `CliError` for a name that is taken, or that Docker would refuse. */
export function addContext(
  folder: string,
  { name, host, description }: StoredContext,
  pems: ReadonlyMap<string, Buffer> = new Map(),
): void {
  if (validName(name) !== name) {
    throw new CliError(
      `context name ${JSON.stringify(name)} is invalid: use two or more letters, digits or "_.+-", starting with a letter or digit`,
    );
  }
  if (hasContext(folder, name)) throw new CliError(`context ${JSON.stringify(name)} already exists`);
  for (const [kind, pem] of pems) writeAtomically(tlsPath(folder, name, kind), pem);
  const Endpoints = { docker: { Host: host, SkipTLSVerify: false } };
  writeAtomically(
    metaPath(folder, name),
    JSON.stringify({ Name: name, Metadata: { Description: description }, Endpoints }),
  );
}

/** Returns the name of a context for the host: one that exists, or a new one with a valid, free name like the wanted one. */
export function saveContext(env: ClientEnvironment, wanted: StoredContext): string {
  const folder = dockerConfigFolder(env);
  const existing = listContexts(folder).find(({ host }) => host === wanted.host);
  if (existing !== undefined) return existing.name;
  let name = validName(wanted.name);
  for (let number = 2; hasContext(folder, name); number++) name = `${validName(wanted.name)}-${number}`;
  addContext(folder, { ...wanted, name });
  return name;
}

/** Makes a context the current one of `shoal`, but not of `docker`. Throws `CliError` if it does not exist. */
export function useContext(env: ClientEnvironment, name: string): void {
  const folder = dockerConfigFolder(env);
  if (!hasContext(folder, name)) throw contextNotFound(folder, name);
  writeAtomically(choicePath(folder), `${name}\n`);
}

/** Throws `CliError` for the current context of `docker`, whose every command would fail without it. */
export function removeContext(env: ClientEnvironment, name: string): void {
  const folder = dockerConfigFolder(env);
  const isChosen = name === shoalContextName(folder);
  if (name === defaultContext) throw new CliError('the default context cannot be removed');
  if (!hasContext(folder, name) && !isChosen) throw contextNotFound(folder, name);
  const inUse = `context ${JSON.stringify(name)} is in use by docker`;
  if (name === env.DOCKER_CONTEXT) throw new CliError(`${inUse}: unset DOCKER_CONTEXT first`);
  if (name === dockerContextName(folder)) throw new CliError(`${inUse}: run "docker context use default" first`);
  // Docker's current context must not take over unasked: it may be another cluster.
  if (isChosen) useContext(env, defaultContext);
  for (const part of ['tls', 'meta'] as const)
    rmSync(contextDirectory(folder, part, name), { recursive: true, force: true });
}

export const contextNotFound = (folder: string, name: string) =>
  new CliError(
    `context ${JSON.stringify(name)} not found in ${folder}: "docker context ls" lists those that exist\nTo list them without docker: shoal context ls`,
  );

function validName(name: string): string {
  const valid = name.replace(/[^\w.+-]+/g, '-').replace(/^[_.+-]+/, '');
  return valid.length >= 2 ? valid : `cluster${valid && `-${valid}`}`;
}

/** One half-written meta.json breaks `docker context ls` and Docker Desktop. */
function writeAtomically(path: string, content: string | Buffer): void {
  const temporary = `${path}.${process.pid}`;
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(temporary, content, { mode: 0o600, flush: true });
    renameSync(temporary, path);
  } catch (error) {
    throw new CliError(`cannot save the context: ${fileErrorMessage(path, error)}`, { cause: error });
  }
}
