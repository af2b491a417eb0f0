import type { TraefikRecord } from '../../../model/types.js';
import { fileDefinitionsOf } from './definitions.js';
import type { Source } from './directory.js';
import { type EntryPoint, entryPointsOfRouter, tlsOf } from './entry-points.js';
import { namedHostsOf } from './hosts.js';
import type { Remark } from './notes.js';
import { below, grouped, type Options, withoutIndexes } from './options.js';

// Only files define TLS options. The proxy has one TLS configuration, so a set of options is either harmless or closes its routes.

/** They choose among versions and ciphers. Any client can meet them, so they keep nobody out. */
const harmless =
  /^(?:|minversion|maxversion|ciphersuites|curvepreferences|snistrict|alpnprotocols|preferserverciphersuites|disablesessiontickets)$/;

export interface TlsPolicy {
  /** By the names of the sets: why their routes are not served, or ''. */
  refusals: Readonly<Record<string, string>>;
  /** Hosts whose routers name different sets, for which Traefik uses the default one. Empty if that is harmless. */
  contestedHosts: readonly string[];
}

const setsOf = (record: TraefikRecord) => grouped(below(fileDefinitionsOf(record).labels, 'tls.options'));

/** `isVouchedFor`: an admin has checked the files that could not be read. */
export function tlsPolicyOf(
  record: TraefikRecord,
  sources: readonly Source[],
  entryPoints: readonly EntryPoint[],
  isVouchedFor: boolean,
): TlsPolicy {
  const isUnread = record.UnreadFiles.length > 0 && !isVouchedFor;
  const refusals = {
    default: isUnread ? 'may be in a file that was not read, and may require client certificates' : '',
    ...Object.fromEntries([...setsOf(record)].map(([name, options]) => [name, refusalOf(options)])),
  };
  // Unlike `default`, that name says that a file defines them.
  const isComplete = record.HasReadFiles && !record.HasUnreadSettings && record.UnreadFiles.length === 0;
  return {
    refusals: { ...refusals, ...(isComplete && { 'default@file': refusals.default }) },
    contestedHosts: refusals.default === '' ? [] : contestedHostsOf(sources, entryPoints),
  };
}

function refusalOf(options: Options): string {
  const others = [...options.keys()].map(withoutIndexes).filter((name) => !harmless.test(name));
  const unknown = others.find((name) => !/^clientauth(?:\.|$)/.test(name));
  if (unknown !== undefined) return `have the option ${unknown}, which is not supported`;
  return others.length === 0 || options.get('clientauth.clientauthtype') === 'NoClientCert'
    ? ''
    : 'require client certificates (clientAuth), which the proxy does not verify';
}

function contestedHostsOf(sources: readonly Source[], entryPoints: readonly EntryPoint[]): string[] {
  const first = new Map<string, string>();
  const contested = new Set<string>();
  for (const router of sources.flatMap(({ definitions }) => [...definitions.routers.values()])) {
    const tls = tlsOf(router);
    if (!tls && !entryPointsOfRouter(router, entryPoints).some((one) => one.tls)) continue;
    const name = tls?.options ?? 'default';
    for (const host of namedHostsOf(router.get('rule') ?? '')) {
      if (first.getOrInsert(host, name) !== name) contested.add(host);
    }
  }
  return [...contested];
}

/** Why a router with these options is not served, or ''. Traefik chooses options by host name, so a router for any host gets the default ones. */
export function tlsRefusalOf({ refusals, contestedHosts }: TlsPolicy, name: string, hosts: readonly string[]): string {
  const mayGetDefault = hosts.length === 0 || hosts.some((host) => contestedHosts.includes(host));
  for (const one of mayGetDefault ? [name, 'default'] : [name]) {
    const refusal = Object.hasOwn(refusals, one)
      ? refusals[one]
      : 'are in no file that was read, and may require client certificates';
    if (refusal) return `the TLS options ${one} ${refusal}`;
  }
  return '';
}

export function remarksOnTlsOptions(record: TraefikRecord): Remark[] {
  return [...setsOf(record)].flatMap(([name, options]): Remark[] => {
    if (refusalOf(options) !== '') return [];
    const effect =
      options.get('minversion') === 'VersionTLS13'
        ? 'minVersion is not enforced, so clients that lack TLS 1.3 can connect with TLS 1.2'
        : 'the proxy accepts TLS 1.2 and 1.3, with forward secrecy and AEAD ciphers only';
    return [[`tls.options.${name}`, `is ignored: ${effect}`]];
  });
}
