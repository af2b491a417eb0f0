import { BlockList, isIP } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import { ShoalError } from '../errors.js';
import type { Node } from '../types.js';
import { isRoutable } from './routable.js';

// Chooses the HTTP proxy for a URL by the rules of Go, which Docker and restic follow too.

export type ProxyEnvironment = Readonly<Record<string, string | undefined>>;

export const portOfURL = ({ port, protocol }: URL): number => Number(port || (protocol === 'https:' ? 443 : 80));

/** Without the brackets of an IPv6 address. */
export const bareHostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');

/** `range`: an address, or a subnet such as `10.0.0.0/8`. False if either is none. */
export function isInRange(address: string, range: string): boolean {
  const [network = '', length] = range.split('/');
  if (isIP(address) === 0 || isIP(address) !== isIP(network)) return false;
  const [family, bits] = isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (length !== undefined && !(/^\d+$/.test(length) && Number(length) <= bits)) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(length ?? bits), family);
  return list.check(address, family);
}

export const proxyVariableFor = ({ protocol }: URL) => (protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY');

export const readProxyVariable = (environment: ProxyEnvironment, name: string): string =>
  (environment[name] || environment[name.toLowerCase()] || '').trim();

/** Undefined unless it is the URL of an HTTP or HTTPS proxy. */
export function parseProxyURL(text: string): URL | undefined {
  const address = text.includes('://') ? text : `http://${text}`;
  // With an unescaped `/`, `?` or `#` in them, credentials would be read as the host, which messages show.
  const isValid = /^https?:\/\/[^/\\?#]+(?:[/?#][^@]*)?$/i.test(address) && URL.canParse(address);
  return isValid ? new URL(address) : undefined;
}

/** User name and password, decoded; empty if it has none. */
export const proxyCredentials = ({ username, password }: URL): string[] =>
  username + password === '' ? [] : [percentDecoded(username), percentDecoded(password)];

/** Loopback and link-local addresses: at a proxy they would mean the proxy's machine. */
export function isMachineLocal(url: URL): boolean {
  const host = bareHostOf(url);
  return isIP(host) ? !isRoutable(host) : /(?:^|\.)localhost\.?$/.test(host);
}

/** Requests to the cluster's own nodes never use the daemon's proxy. */
export function clusterAllowsProxy(target: URL, nodes: Iterable<Node>): boolean {
  const host = bareHostOf(target);
  const isTarget = ({ Description, Status }: Node) =>
    Description?.Hostname.toLowerCase() === host || isInRange(host, Status?.Addr ?? '');
  return ![...nodes].some(isTarget);
}

function matchesNoProxy(target: URL, entry: string): boolean {
  const host = bareHostOf(target);
  if (entry === '*' || isInRange(host, entry)) return true;
  const [, name = '', port = portOfURL(target)] = /^\[?(.*?)\]?(?::(\d+))?$/.exec(entry) ?? [];
  if (name === '' || Number(port) !== portOfURL(target)) return false;
  if (isIP(host)) return isInRange(host, name);
  return /^\*?\./.test(name) ? host.endsWith(name.replace('*', '')) : host === name || host.endsWith(`.${name}`);
}

/** Undefined: connect directly. Throws `failed-precondition` for an unusable value, without quoting it: it may contain a password. */
export function selectProxy(target: URL, environment: ProxyEnvironment, owner = 'daemon'): URL | undefined {
  const variable = proxyVariableFor(target);
  const address = readProxyVariable(environment, variable);
  const exceptions = readProxyVariable(environment, 'NO_PROXY')
    .toLowerCase()
    .split(/[\s,]+/);
  if (!address || isMachineLocal(target) || exceptions.some((entry) => matchesNoProxy(target, entry))) return undefined;
  const proxy = parseProxyURL(address);
  if (proxy !== undefined) return proxy;
  throw new ShoalError(
    'failed-precondition',
    `the ${owner}'s ${variable} is not an HTTP or HTTPS proxy: expected http://[USER:PASSWORD@]HOST:PORT, with special characters percent-encoded`,
  );
}

/** The variables that give the proxy to a program in Go, and the texts to hide in its output. */
export function proxyVariablesFor(proxy: URL, environment: ProxyEnvironment) {
  // Encoded again: Go ignores a proxy whose URL is not strictly valid.
  const credentials = proxyCredentials(proxy);
  const userInfo = credentials.map(encodeURIComponent).join(':');
  const url = `${proxy.protocol}//${userInfo && `${userInfo}@`}${proxy.host}`;
  return {
    variables: { HTTP_PROXY: url, HTTPS_PROXY: url, NO_PROXY: readProxyVariable(environment, 'NO_PROXY') },
    secrets: [userInfo, Buffer.from(credentials.join(':')).toString('base64'), credentials[1] ?? ''],
  };
}
