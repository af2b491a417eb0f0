import { lookup } from 'node:dns/promises';
import { ShoalError } from '../../../../model/errors.js';
import {
  bareHostOf,
  isInRange,
  parseProxyURL,
  proxyVariableFor,
  readProxyVariable,
  selectProxy,
} from '../../../../model/network/proxy-settings.js';

/** What an engine's `/info` says about its way to registries. */
export interface EngineRegistrySettings {
  RegistryConfig?: {
    InsecureRegistryCIDRs?: string[] | null;
    IndexConfigs?: Record<string, { Secure?: boolean }> | null;
  } | null;
  /** With `xxxxx` in place of a user's name and password. */
  HttpProxy?: string;
  HttpsProxy?: string;
  NoProxy?: string;
}

/** By dockerd's --insecure-registry: the registry is named, or has an address in a subnet, as those on loopback always do. */
export async function isInsecureRegistry(
  { RegistryConfig }: EngineRegistrySettings,
  registry: string,
): Promise<boolean> {
  const named = Object.entries(RegistryConfig?.IndexConfigs ?? {}).find(([name]) => name.toLowerCase() === registry);
  if (named !== undefined) return named[1].Secure === false;
  const ranges = RegistryConfig?.InsecureRegistryCIDRs ?? [];
  if (ranges.length === 0) return false;
  // Behind a proxy the name may have no address here.
  const addresses = await lookup(bareHostOf(new URL(`https://${registry}`)), { all: true }).catch(() => []);
  return addresses.some(({ address }) => ranges.some((range) => isInRange(address, range)));
}

/**
 * The proxy through which the engine would ask `target`; undefined: none. An engine does not tell the login of its proxy, so that comes from the
 * daemon's `environment`. Throws `failed-precondition` if it is not there, and for a SOCKS proxy.
 */
export function engineProxyFor(
  target: URL,
  { HttpProxy, HttpsProxy, NoProxy }: EngineRegistrySettings,
  environment: NodeJS.ProcessEnv,
): URL | undefined {
  const proxy = selectProxy(target, { HTTP_PROXY: HttpProxy, HTTPS_PROXY: HttpsProxy, NO_PROXY: NoProxy }, 'engine');
  if (proxy?.username !== 'xxxxx') return proxy;
  const variable = proxyVariableFor(target);
  const own = parseProxyURL(readProxyVariable(environment, variable));
  if (own?.origin === proxy.origin) return own;
  throw new ShoalError(
    'failed-precondition',
    `the engine does not reveal the credentials of its proxy ${proxy.host}: set the same ${variable} for the daemons of all managers, in /etc/default/shoal`,
  );
}
