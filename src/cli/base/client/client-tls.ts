import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileErrorMessage } from '../../../model/text-files.js';
import { booleanFlag, type FlagValues, textFlag } from '../command-line/flag.js';
import { CliError } from '../errors.js';
import type { ClientEnvironment } from './docker-config.js';

/** TLS settings of the client; PEM. */
export interface ClientTLS {
  ca?: string | undefined;
  cert?: string | undefined;
  key?: string | undefined;
  /** False: the daemon's certificate is not verified. */
  rejectUnauthorized: boolean;
}

const tlsFlag = booleanFlag('tls', 'Use TLS; implied by --tlsverify');
const verifyFlag = booleanFlag('tlsverify', 'Use TLS and verify the remote');
const fileFlag = (name: string, usage: string, file: string) =>
  textFlag(name, usage, { defaultText: `"${join(homedir(), '.docker', file)}"`, values: 'file' });
const caFlag = fileFlag('tlscacert', 'Trust certs signed only by this CA', 'ca.pem');
const certFlag = fileFlag('tlscert', 'Path to TLS certificate file', 'cert.pem');
const keyFlag = fileFlag('tlskey', 'Path to TLS key file', 'key.pem');

export const tlsFlags = [tlsFlag, caFlag, certFlag, keyFlag, verifyFlag];

/**
 * TLS settings like the docker client's: --tlsverify or DOCKER_TLS_VERIFY enables TLS, --tls enables it without verification. ca.pem,
 * cert.pem and key.pem are read from DOCKER_CERT_PATH, ~/.docker or the paths of the flags. Undefined without TLS. Throws `CliError`
 * for unreadable files.
 */
export function readClientTLS(env: ClientEnvironment, values: FlagValues): ClientTLS | undefined {
  const isVerified = values.get(verifyFlag) ?? Boolean(env.DOCKER_TLS_VERIFY);
  if (!isVerified && !values.get(tlsFlag)) return undefined;
  const folder = env.DOCKER_CERT_PATH || join(homedir(), '.docker');
  const read = (flag: typeof caFlag, file: string) => {
    const path = values.get(flag) ?? join(folder, file);
    // As in Docker, the client certificate is optional: a daemon may want an access token instead.
    if (flag !== caFlag && !values.has(flag) && !existsSync(path)) return undefined;
    try {
      return readFileSync(path, 'utf8');
    } catch (error) {
      throw new CliError(`--${flag.name}: ${fileErrorMessage(path, error)}`, { cause: error });
    }
  };
  return {
    ca: isVerified ? read(caFlag, 'ca.pem') : undefined,
    cert: read(certFlag, 'cert.pem'),
    key: read(keyFlag, 'key.pem'),
    rejectUnauthorized: isVerified,
  };
}
