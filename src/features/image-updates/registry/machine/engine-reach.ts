import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { messageOf, ShoalError } from '../../../../model/errors.js';
import type { AskWeb, RegistryWay } from '../../../../model/web-request.js';
import { askWeb } from '../../../../security/ask-web.js';
import { machineRootFiles, machineRoots } from '../../../../security/certificates/machine-roots.js';
import type { EngineAccess } from '../../../../worker/engine/engine-requests.js';
import { type EngineRegistrySettings, engineProxyFor, isInsecureRegistry } from './engine-settings.js';

const info_ms_max = 10_000;

export interface RegistryMachine {
  askEngine(): Promise<EngineRegistrySettings>;
  /** The engine's certs.d. */
  certificateFolder: string;
  rootFiles: readonly string[];
  environment: NodeJS.ProcessEnv;
}

/** Reaches registries as this machine's engine does, but not through its mirrors, which may be behind. */
export function machineRegistryReach(engine: EngineAccess): (registry: string) => Promise<RegistryWay> {
  const askEngine = async () =>
    (await engine.request<EngineRegistrySettings | null>('info', 'GET', '/info', { timeout_ms: info_ms_max })) ?? {};
  const certificateFolder = '/etc/docker/certs.d';
  return registryReachOn({ askEngine, certificateFolder, rootFiles: machineRootFiles, environment: process.env });
}

/** Settings and files are read anew for each check. Rejects if the engine has never answered, or a certificate cannot be used. */
export function registryReachOn(machine: RegistryMachine): (registry: string) => Promise<RegistryWay> {
  let known: EngineRegistrySettings | undefined;
  /** Parsing the machine's authorities blocks the process for tens of milliseconds, and most registries have the same. */
  let last: { files: SecureContextOptions; context: SecureContext } | undefined;

  async function contextFor(registry: string): Promise<SecureContext> {
    const folder = join(machine.certificateFolder, registry);
    const files = await engineCertificates(folder, machine.rootFiles);
    try {
      if (last === undefined || !isDeepStrictEqual(last.files, files))
        last = { files, context: createSecureContext(files) };
      return last.context;
    } catch (error) {
      throw new ShoalError('failed-precondition', `the certificates in ${folder} cannot be used: ${messageOf(error)}`);
    }
  }

  return async (registry) => {
    const settings = await machine.askEngine().catch((error) => {
      if (known !== undefined) return known;
      const message = `the manager's engine did not report its settings for ${registry}: ${messageOf(error)}`;
      throw new ShoalError('unavailable', message);
    });
    known = settings;
    const isInsecure = await isInsecureRegistry(settings, registry);
    const secureContext = await contextFor(registry);
    const trust = { secureContext, rejectUnauthorized: !isInsecure };
    const ask: AskWeb = async (request) => {
      // The daemon's own proxy applies only if the engine has none.
      const fallback = settings.HttpProxy || settings.HttpsProxy ? null : undefined;
      const proxy = engineProxyFor(new URL(request.url), settings, machine.environment) ?? fallback;
      return askWeb(request, { tls: trust, proxy, proxyTLS: { secureContext } }).catch((error) => {
        throw withRemedy(error, join(machine.certificateFolder, registry));
      });
    };
    return { ask, isInsecure };
  };
}

/** OpenSSL's words for the two usual mistakes say nothing of what to do. */
function withRemedy(error: Error, folder: string): Error {
  const { code = '', message = '' } = (error.cause ?? {}) as NodeJS.ErrnoException;
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER' || (code === 'EPROTO' && message.includes('wrong version number')))
    return new Error("it does not use TLS; to allow plain HTTP, start the managers' engines with --insecure-registry");
  if (!/SELF_SIGNED|UNABLE_TO_(?:VERIFY_LEAF|GET_ISSUER)/.test(code)) return error;
  return new Error(`${error.message}; to trust its CA, save the CA certificate as ${folder}/ca.crt on all managers`);
}

/**
 * What the engine trusts and presents. `folder`: the registry's in certs.d, with authorities in `*.crt`, and a client's certificate in `NAME.cert`
 * and `NAME.key`. Throws `failed-precondition` if one of them cannot be read.
 */
async function engineCertificates(folder: string, rootFiles: readonly string[]): Promise<SecureContextOptions> {
  const names = (await readdir(folder).catch(() => [])).sort();
  const read = (name: string) =>
    readFile(join(folder, name), 'utf8').catch((error) => {
      throw new ShoalError('failed-precondition', `a file in ${folder} cannot be read: ${messageOf(error)}`);
    });
  const own = await Promise.all(names.filter((name) => name.endsWith('.crt')).map(read));
  const client = names.find((name) => name.endsWith('.cert'));
  return {
    ca: [...machineRoots(rootFiles), ...own],
    ...(client && { cert: await read(client), key: await read(client.replace(/cert$/, 'key')) }),
  };
}
