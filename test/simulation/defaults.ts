import { rebalancingLabels } from '../../src/features/rebalancing/labels.js';
import { defaultOf } from '../../src/model/defaults/table.js';
import {
  type DefaultsVersion,
  defaultsVersions,
  isAtLeast,
  newestDefaults,
  parseDefaultsVersion,
} from '../../src/model/defaults/versions.js';
import { messageOf } from '../../src/model/errors.js';
import { versionOfLevel } from '../../src/model/feature-level.js';
import { rowsOn } from '../../src/model/labels/label-table.js';
import { seededRandom } from '../../src/model/random.js';
import { splitKeyValues } from '../../src/model/shell-words.js';

type Labels = Readonly<Record<string, string>>;

/** What a simulated cluster starts with: a defaults version, and the cluster labels that override it. */
export interface Defaults {
  version: DefaultsVersion;
  labels: Labels;
}

export const newClusterDefaults: Defaults = { version: newestDefaults, labels: {} };

/** Each cluster label whose default depends on the version, with its default in this one. */
function labelDefaultsOf(version: DefaultsVersion): Labels {
  const { cluster: first } = rebalancingLabels; // the order decides what a seed mixes
  const rows = new Set([first, ...rowsOn('cluster').filter(({ setting }) => setting !== undefined)]);
  return Object.fromEntries([...rows].map(({ name, setting }) => [name, defaultOf(setting!, version)]));
}

const rowNamed = (name: string) => rowsOn('cluster').find((row) => row.name === name);

/** Of eight seeds, six have the newest defaults, one has an older version, and one overrides half the settings of any version. */
export function defaultsOfSeed(seed: number): Defaults {
  const random = seededRandom(-seed); // not the scenario's source, whose numbers must not depend on this choice
  const pick = <T>(choices: readonly T[]) => choices[random.below(choices.length)]!;
  if (random.below(4) !== 1) return newClusterDefaults; // 1 leaves the first five seeds, which `npm test` runs, with the newest
  if (random.below(2) === 0) return { version: pick(defaultsVersions.slice(0, -1)), labels: {} };
  const version = pick(defaultsVersions);
  const all = defaultsVersions.map(labelDefaultsOf);
  const overrides = Object.entries(labelDefaultsOf(version))
    .filter(() => random.below(2) === 0)
    .map(([name, usual]) => [name, pick(all.map((one) => one[name]).filter((value) => value !== usual)) ?? usual]);
  return { version, labels: Object.fromEntries(overrides) };
}

/** The value that a cluster label has, or defaults to. */
export const settingOf = ({ version, labels }: Defaults, name: string): string | undefined =>
  labels[name] ?? labelDefaultsOf(version)[name];

/** Overrides only the settings that have another value, so that a default is tested as a default. */
export function withSettings(defaults: Defaults, settings: Labels): Defaults {
  const overrides = Object.entries(settings).filter(([name, value]) => settingOf(defaults, name) !== value);
  return { ...defaults, labels: { ...defaults.labels, ...Object.fromEntries(overrides) } };
}

/** A cluster that an earlier release creates has no defaults version and no label that is newer than that release. */
export function limitToLevel(defaults: Defaults, level: number): Defaults {
  const newest = parseDefaultsVersion(versionOfLevel(level));
  const labels = Object.entries(defaults.labels).filter(([name]) => (rowNamed(name)!.level ?? 0) <= level);
  return {
    version: isAtLeast(newest, defaults.version) ? defaults.version : newest,
    labels: Object.fromEntries(labels),
  };
}

/** `VERSION[,LABEL=VALUE…]` */
export const formatDefaults = ({ version, labels }: Defaults): string =>
  [version, ...Object.entries(labels).map((label) => label.join('='))].join(',');

export function parseDefaults(text: string): Defaults {
  const [first, ...overrides] = splitKeyValues(text);
  const version = parseDefaultsVersion(first?.field ?? '');
  const labels: Record<string, string> = {};
  for (const { key, value, field } of overrides) {
    const row = rowNamed(key);
    if (row === undefined || value === undefined)
      throw new Error(`"${field}": expected a cluster label as LABEL=VALUE`);
    labels[key] = value;
    try {
      row.parse(value);
    } catch (error) {
      throw new Error(`${key}: ${messageOf(error)}`);
    }
  }
  return { version, labels };
}
