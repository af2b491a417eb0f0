import type { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Logger } from 'winston';
import { type ApiAddress, type ApiTLS, socketPath_bytes_max } from '../api/http/listen.js';
import { systemClock } from '../model/async/clock.js';
import { messageOf, ShoalError } from '../model/errors.js';
import { parseUnsignedInteger } from '../model/unsigned-integer.js';
import { parseCertificates } from '../security/certificates/chain.js';
import { describePeriod, isWithin, validityOf } from '../security/certificates/validity.js';
import { splitHostPort } from './addresses/node-addresses.js';
import { type DaemonOptions, defaultGroup } from './options.js';

const defaultApiPort = { plain: 2375, tls: 2376 }; // Docker's

export type ApiOptions = Pick<
  DaemonOptions,
  'apiHosts' | 'group' | 'tls' | 'tlsVerify' | 'tlsCACert' | 'tlsCert' | 'tlsKey'
>;

function read(flag: string, path: string): string {
  if (path === '')
    throw new ShoalError('invalid-argument', `--${flag}: is required to serve the API over TCP with TLS`);
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new ShoalError('invalid-argument', `--${flag} ${path}: cannot be read: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

function readCertificates(flag: string, path: string, pem: string): X509Certificate[] {
  try {
    return parseCertificates(pem);
  } catch (error) {
    throw new ShoalError('invalid-argument', `${flag} ${path}: not a certificate in PEM: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

export type CertificatePaths = Pick<ApiOptions, 'tlsCACert' | 'tlsCert'>;

/** The validity period of each certificate that the owner has supplied. */
export function listApiCertificates({ tlsCACert, tlsCert }: CertificatePaths, { ca, cert }: ApiTLS) {
  const files = [
    { flag: '--tlscert', path: tlsCert, pem: cert, effect: 'clients will refuse it' },
    {
      flag: '--tlscacert',
      path: tlsCACert,
      pem: ca ?? '',
      effect: 'clients whose certificates are from it will be refused',
    },
  ];
  return files.flatMap(({ pem, ...file }) =>
    readCertificates(file.flag, file.path, pem).map((one) => ({ ...file, ...validityOf(one) })),
  );
}

/** Clients, or the API for them, are rejected while one of these is outside its validity period, without the reason. */
function warnAboutExpiry(options: ApiOptions, tls: ApiTLS, log: Logger): void {
  const now_ms = systemClock.now();
  for (const { flag, path, effect, ...validity } of listApiCertificates(options, tls)) {
    if (isWithin(validity, now_ms)) continue;
    const period = describePeriod(validity, now_ms);
    log.warn(`${flag} ${path}: a certificate in it ${period}: ${effect}. Replace the file and restart the daemon`);
  }
}

/** How the API is protected on TCP; undefined: not at all, which was asked for with --tls=false. */
function tlsSettings(options: ApiOptions): ApiTLS | undefined {
  if (options.tlsVerify) {
    return {
      ca: read('tlscacert', options.tlsCACert),
      cert: read('tlscert', options.tlsCert),
      key: read('tlskey', options.tlsKey),
    };
  }
  if (options.tls === true) return { cert: read('tlscert', options.tlsCert), key: read('tlskey', options.tlsKey) };
  if (options.tls === false) return undefined;
  throw new ShoalError(
    'invalid-argument',
    '--host tcp://…: anyone who can reach the API has root access to this machine. Use --tlsverify with --tlscacert, --tlscert and --tlskey; ' +
      '--tls alone serves every client, --tls=false serves it without any protection',
  );
}

/** How the dashboard is protected with a certificate of the user's own; undefined without one. */
export function tokenTLS(options: ApiOptions, log: Logger): ApiTLS | undefined {
  if (options.tlsCert === '' && options.tlsKey === '') return undefined;
  const tls = { cert: read('tlscert', options.tlsCert), key: read('tlskey', options.tlsKey), needsToken: true };
  warnAboutExpiry(options, tls, log);
  return tls;
}

/**
 * The group that owns the unix sockets (dockerd's --group: a name or a number, '' for none). The default one may be missing; one that
 * was asked for may not.
 */
function groupID(asked: string | undefined, log: Logger): number | undefined {
  const name = asked ?? defaultGroup;
  if (name === '') return undefined;
  let entries = '';
  try {
    entries = readFileSync('/etc/group', 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error; // a container's machine may have no such file
  }
  const lines = entries.split('\n').map((entry) => entry.split(':'));
  const found = lines.find(([group, , id]) => group === name || id === name);
  if (found !== undefined) return Number(found[2]);
  const id = parseUnsignedInteger(name, 999_999_999);
  if (id !== undefined) return id; // of the machine around a container, whose names are not here
  if (asked !== undefined) {
    throw new ShoalError('invalid-argument', `--group ${JSON.stringify(name)}: this machine has no such group`);
  }
  log.warn('the group of the API socket does not exist; only its owner can use it', { group: name });
  return undefined;
}

/**
 * Where the API is served and for whom, from dockerd's options: `unix:///path`, a plain path, or `tcp://host:port`. Throws
 * `invalid-argument` on what makes no sense, and on TCP that is neither protected nor asked for as it is.
 */
export function apiAddresses(options: ApiOptions, log: Logger): ApiAddress[] {
  return options.apiHosts.map((host): ApiAddress => {
    const [, scheme = '', rest = host] = /^([a-z]+):\/\/(.*)$/.exec(host) ?? [];
    const complaint = `--host ${host}: must be unix:///PATH or tcp://HOST:PORT`;
    if (scheme === 'tcp') {
      const tls = tlsSettings(options);
      const where = splitHostPort(rest, tls === undefined ? defaultApiPort.plain : defaultApiPort.tls, complaint);
      if (tls !== undefined) warnAboutExpiry(options, tls, log);
      if (tls?.ca === undefined) {
        const is = tls === undefined ? 'without any protection' : 'to clients without a certificate';
        log.warn(`the API is served over TCP ${is}: ANYONE WHO CAN REACH IT HAS ROOT ACCESS TO THIS MACHINE`, where);
      }
      return { ...where, ...(tls !== undefined && { tls }) };
    }
    if ((scheme !== 'unix' && scheme !== '') || !rest.startsWith('/'))
      throw new ShoalError('invalid-argument', complaint);
    if (Buffer.byteLength(rest) > socketPath_bytes_max) {
      throw new ShoalError(
        'invalid-argument',
        `--host ${host}: the path of a unix socket can be at most ${socketPath_bytes_max} bytes, not ${Buffer.byteLength(rest)}`,
      );
    }
    const group = groupID(options.group, log);
    if (group === undefined) return { path: rest };
    return { path: rest, group, ...(options.group !== undefined && { mustHaveGroup: true }) };
  });
}
