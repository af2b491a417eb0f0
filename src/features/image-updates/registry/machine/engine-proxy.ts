import { request as plainRequest } from 'node:http';
import { type RequestOptions, request as secureRequest } from 'node:https';
import { isIP } from 'node:net';
import { type ConnectionOptions, connect } from 'node:tls';
import { ShoalError } from '../../../../model/errors.js';
import type { WebRequest } from '../../../../model/web-request.js';
import { bareHostOf, type EngineRegistrySettings, isInRange } from './engine-settings.js';

const portOf = ({ port, protocol }: URL) => port || (protocol === 'https:' ? '443' : '80');
/** The name that a certificate is checked for is `host` if this is empty. */
const serverOf = (url: URL) => ({ host: bareHostOf(url), servername: isIP(bareHostOf(url)) ? '' : url.hostname });

function parseProxy(text = ''): URL | undefined {
  const address = text.includes('://') ? text : `http://${text}`;
  return URL.canParse(address) ? new URL(address) : undefined;
}

/** By the rules of Go's NO_PROXY, which engines follow. */
function isAskedDirectly(target: URL, noProxy: string): boolean {
  const host = bareHostOf(target);
  return ['localhost', '127.0.0.0/8', '::1', ...noProxy.toLowerCase().split(',')].some((written) => {
    const entry = written.trim();
    if (entry === '*' || isInRange(host, entry)) return true;
    const [, name = '', port = portOf(target)] = /^\[?(.*?)\]?(?::(\d+))?$/.exec(entry) ?? [];
    if (name === '' || port !== portOf(target)) return false;
    if (isIP(host)) return isInRange(host, name);
    return /^\*?\./.test(name) ? host.endsWith(name.replace('*', '')) : host === name || host.endsWith(`.${name}`);
  });
}

/**
 * The proxy through which the engine would ask `target`; undefined: none. An engine does not tell the login of its proxy, so that comes from the
 * daemon's `environment`. Throws `failed-precondition` if it is not there, and for a SOCKS proxy.
 */
export function engineProxyFor(
  target: URL,
  { HttpProxy, HttpsProxy, NoProxy = '' }: EngineRegistrySettings,
  environment: NodeJS.ProcessEnv,
): URL | undefined {
  const [variable, address] = target.protocol === 'https:' ? ['HTTPS_PROXY', HttpsProxy] : ['HTTP_PROXY', HttpProxy];
  if (!address || isAskedDirectly(target, NoProxy)) return undefined;
  const proxy = parseProxy(address);
  if (proxy === undefined || !['http:', 'https:'].includes(proxy.protocol))
    throw new ShoalError('failed-precondition', `the engine's ${variable} is no HTTP or HTTPS proxy`);
  if (proxy.username !== 'xxxxx') return proxy;
  const own = parseProxy(environment[variable] || environment[variable.toLowerCase()]);
  if (own?.origin === proxy.origin) return own;
  throw new ShoalError(
    'failed-precondition',
    `the engine does not tell the login of its proxy ${proxy.host}: set the same ${variable} for the daemons of all managers, in /etc/default/shoal`,
  );
}

/** The options with which `request` goes through the proxy: as it is without TLS, else in a tunnel. `trust` and `proxyTrust` are for each one's TLS. */
export function throughProxy(
  proxy: URL,
  { url, timeout_ms }: WebRequest,
  trust: ConnectionOptions,
  proxyTrust: ConnectionOptions,
): RequestOptions {
  const target = new URL(url);
  const login = Buffer.from(decodeURIComponent(`${proxy.username}:${proxy.password}`)).toString('base64');
  const proxyHeaders = proxy.username === '' ? {} : { 'proxy-authorization': `Basic ${login}` };
  const toProxy = { ...proxyTrust, ...serverOf(proxy), hostname: bareHostOf(proxy), port: portOf(proxy) };
  const isSecure = proxy.protocol === 'https:';
  if (target.protocol === 'http:') {
    return {
      path: `${target.origin}${target.pathname}${target.search}`,
      headers: { ...proxyHeaders, host: target.host },
      ...(isSecure ? { createConnection: () => connect({ ...toProxy, port: Number(toProxy.port) }) } : toProxy),
    };
  }
  const path = `${target.hostname}:${portOf(target)}`;
  const tunnel = { ...toProxy, agent: false, method: 'CONNECT', path, headers: { ...proxyHeaders, host: path } };
  return {
    defaultPort: 443,
    createConnection(_options, connected) {
      const fail = connected as (error: Error) => void;
      (isSecure ? secureRequest : plainRequest)({ ...tunnel, signal: AbortSignal.timeout(timeout_ms) })
        .on('connect', ({ statusCode }, socket) => {
          if (statusCode === 200) return connected(null, connect({ ...trust, ...serverOf(target), socket }));
          socket.destroy();
          fail(new Error(`the proxy ${proxy.host} answers with status ${statusCode}`));
        })
        .on('error', fail)
        .end();
      return undefined;
    },
  };
}
