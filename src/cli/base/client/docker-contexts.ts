import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../../model/optional-file.js';
import { tryParseJSON } from '../../../model/text.js';
import { fileErrorMessage } from '../../../model/text-files.js';
import { CliError } from '../errors.js';
import type { ClientTLS } from './client-tls.js';
import { configField, configText } from './docker-config.js';

// Reads what `docker context create` and `docker context use` have stored in the folder of Docker's client.

export interface Endpoint {
  host: string;
  tls: ClientTLS | undefined;
}

/** The name that `docker context use` chose; '' for none. A config.json that cannot be read has none, as in Docker. */
export function currentContextName(folder: string): string {
  return configText(tryParseJSON(tryReadFile(join(folder, 'config.json'))), 'currentContext');
}

/** Undefined if there is no such context. Throws `CliError` if its files are damaged. */
export function readContext(folder: string, name: string): Endpoint | undefined {
  const id = process.getBuiltinModule('node:crypto').createHash('sha256').update(name).digest('hex');
  const path = join(folder, 'contexts', 'meta', id, 'meta.json');
  const text = readContextFile(name, path);
  if (text === undefined) return undefined;
  const endpoint = configField(configField(tryParseJSON(text), 'Endpoints'), 'docker');
  const host = configText(endpoint, 'Host');
  if (host === '') throw new CliError(`context ${JSON.stringify(name)}: ${path} names no Docker endpoint`);
  const [ca, cert, key] = ['ca.pem', 'cert.pem', 'key.pem'].map((file) =>
    readContextFile(name, join(folder, 'contexts', 'tls', id, 'docker', file)),
  );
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
