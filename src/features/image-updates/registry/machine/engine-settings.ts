import { lookup } from 'node:dns/promises';
import { BlockList, isIP } from 'node:net';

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
