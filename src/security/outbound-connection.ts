import { once } from 'node:events';
import { request } from 'node:http';
import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { messageOf } from '../model/errors.js';
import { defaultProxyOf } from '../model/network/default-proxy.js';
import { dialTCP, startTLS } from '../model/network/dial.js';
import { bareHostOf, portOfURL, proxyCredentials } from '../model/network/proxy-settings.js';

export interface WebConnectionOptions {
  tls?: ConnectionOptions;
  /** Null: connect directly. By default, see `setDefaultProxy`. */
  proxy?: URL | null | undefined;
  /** For an https:// proxy. */
  proxyTLS?: ConnectionOptions;
}

export const proxyOf = (target: URL, { proxy = defaultProxyOf(target) }: WebConnectionOptions): URL | null =>
  proxy ?? null;

export function proxyAuthorization(proxy: URL): Record<string, string> {
  const credentials = proxyCredentials(proxy).join(':');
  return credentials ? { 'proxy-authorization': `Basic ${Buffer.from(credentials).toString('base64')}` } : {};
}

export const proxyRefusal = (proxy: URL, status: number) =>
  new Error(`the proxy ${proxy.host} responded with status ${status}`);

/** Connects to a server outside the cluster. With a proxy, that is a tunnel for https://, and a connection to the proxy itself for http://. */
export async function connectOutbound(
  target: URL,
  options: WebConnectionOptions,
  signal: AbortSignal,
): Promise<Socket> {
  const { tls = {}, proxyTLS = {} } = options;
  const proxy = proxyOf(target, options);
  if (proxy === null) return connectDirectly(target, tls, signal);
  const fail = (cause: unknown): never => {
    throw new Error(`the connection to the proxy ${proxy.host} failed: ${messageOf(cause)}`, { cause });
  };
  const socket = await connectDirectly(proxy, proxyTLS, signal).catch(fail);
  if (target.protocol === 'http:') return socket;
  try {
    const path = `${target.hostname}:${portOfURL(target)}`;
    const headers = { ...proxyAuthorization(proxy), host: path, connection: 'keep-alive' };
    const tunnel = request({ createConnection: () => socket, method: 'CONNECT', path, headers, signal }).end();
    const [{ statusCode }] = await once(tunnel, 'connect').catch(fail);
    if (statusCode < 200 || statusCode >= 300) throw proxyRefusal(proxy, statusCode);
    return await startTLS(socket, bareHostOf(target), tls, signal);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

async function connectDirectly(url: URL, tls: ConnectionOptions, signal: AbortSignal): Promise<Socket> {
  const socket = await dialTCP(bareHostOf(url), portOfURL(url), signal);
  return url.protocol === 'http:' ? socket : startTLS(socket, bareHostOf(url), tls, signal);
}
