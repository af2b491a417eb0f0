import { ShoalError } from '../errors.js';
import type { Cluster } from '../types.js';
import { quotedValue } from '../validate/check.js';

/** The defaults versions, the oldest first. Clusters of 0.2 have the same defaults as those of 0.3, and count as such. */
export const defaultsVersions = ['0.1', '0.3', '0.4', '0.5'] as const;
export type DefaultsVersion = (typeof defaultsVersions)[number];
export const newestDefaults = defaultsVersions.at(-1)!;
export const adoptCommand = 'shoal swarm update --defaults latest';

export const isAtLeast = (version: DefaultsVersion, other: DefaultsVersion): boolean =>
  defaultsVersions.indexOf(version) >= defaultsVersions.indexOf(other);

/** Also accepts `latest`, and the number of a release such as `0.4.0`. Throws `invalid-argument`. */
export function parseDefaultsVersion(text: string): DefaultsVersion {
  const minor = /^v?(\d+\.\d+)(?:\.\d+)?$/.exec(text)?.[1];
  const wanted = text === 'latest' ? newestDefaults : minor === '0.2' ? '0.3' : minor;
  const version = defaultsVersions.find((one) => one === wanted);
  if (version !== undefined) return version;
  throw new ShoalError(
    'invalid-argument',
    `unknown defaults version ${quotedValue(text)}: expected latest, or one of ${defaultsVersions.join(', ')}`,
  );
}

/** Releases before 0.5.0 stored no version, but each left a mark on the clusters that it created. */
export function defaultsVersionOf(cluster: Cluster | undefined): DefaultsVersion {
  if (cluster?.Defaults) return cluster.Defaults.Version as DefaultsVersion;
  if (cluster?.InitialFeatureLevel) return '0.4';
  return cluster?.RebalancesByDefault ? '0.3' : '0.1';
}

/** The fields of a cluster that is created with these defaults. */
export function defaultsFields(
  Version: DefaultsVersion = newestDefaults,
): Pick<Cluster, 'Defaults' | 'InitialFeatureLevel' | 'RebalancesByDefault'> {
  return {
    Defaults: { Version, Kept: [] },
    InitialFeatureLevel: isAtLeast(Version, '0.4') ? 5 : 0,
    RebalancesByDefault: isAtLeast(Version, '0.3'),
  };
}
