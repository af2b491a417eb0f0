import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';

/** Where name servers listen. */
export const dnsPort = 53;
/** Where the daemon's own listens, so that port 53 of the host is free for containers (dns-rules.ts). IANA has not assigned it. */
export const gatewayDnsPort = 297;

/** Resolvers use no more servers than this (resolv.conf(5)), and engines neither. */
export const nameservers_max = 3;

/** What resolv.conf(5) sets. An empty list is not set. */
export interface ResolverSettings {
  Nameservers: readonly string[];
  Search: readonly string[];
  Options: readonly string[];
}

export const noResolverSettings: ResolverSettings = { Nameservers: [], Search: [], Options: [] };

/** Reads the text as engines do: options add up, and the last `search` or `domain` counts. */
export function parseResolvConf(text: string): ResolverSettings {
  const lines = text.split('\n').map((line) => line.trim().split(/\s+/));
  const valuesOf = (...keywords: string[]) =>
    lines.filter(([keyword = '', value]) => keywords.includes(keyword) && value).map((words) => words.slice(1));
  return {
    Nameservers: valuesOf('nameserver').flatMap(([address = '']) => (isIP(address) === 0 ? [] : address)),
    Search: valuesOf('search', 'domain').at(-1) ?? [],
    Options: valuesOf('options').flat(),
  };
}

/** The settings of this machine; none if the file is missing. */
export async function readResolvConf(path = '/etc/resolv.conf'): Promise<ResolverSettings> {
  return parseResolvConf(await readFile(path, 'utf8').catch(() => ''));
}

/** The name servers of this machine, in the resolver's order. */
export async function systemNameservers(): Promise<readonly string[]> {
  return (await readResolvConf()).Nameservers;
}
