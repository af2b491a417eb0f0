import type { Cluster } from '../types.js';

/** The defaults versions, the oldest first. */
export const defaultsVersions = ['0.1', '0.3', '0.4'] as const;
export type DefaultsVersion = (typeof defaultsVersions)[number];
export const newestDefaults = defaultsVersions.at(-1)!;

/** The fields of a cluster that has these defaults. */
export function defaultsFields(
  version: DefaultsVersion = newestDefaults,
): Pick<Cluster, 'InitialFeatureLevel' | 'RebalancesByDefault'> {
  return { InitialFeatureLevel: version === '0.4' ? 5 : 0, RebalancesByDefault: version !== '0.1' };
}
