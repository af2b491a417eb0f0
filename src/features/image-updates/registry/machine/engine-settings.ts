import { lookup } from 'node:dns/promises';
import { bareHostOf, isInRange } from '../../../../model/network/proxy-settings.js';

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
