import { memoized } from '../collections.js';
import { settingText } from '../defaults/settings.js';
import { defaultOf } from '../defaults/table.js';
import { defaultsVersionOf, defaultsVersions } from '../defaults/versions.js';
import type { Cluster } from '../types.js';
import { type LabelRow, valueProblem } from './label-row.js';

/** Some are read for every commit. */
const parsedIn = memoized((_cluster: Cluster) => new Map<string, unknown>());

/** The parsed value of the setting that the label overrides. A malformed label, which an older manager may have accepted, counts as missing. */
export function clusterSetting<T>(row: LabelRow<T, never>, cluster: Cluster | undefined, serviceName = ''): T {
  const name = row.setting;
  if (name === undefined) return row.read(cluster?.Spec?.Labels);
  const read = () => {
    const text = settingText(name, cluster, serviceName);
    return row.parse(valueProblem(row, text) === undefined ? text : defaultOf(name, defaultsVersionOf(cluster)));
  };
  return cluster && serviceName === '' ? (parsedIn(cluster).getOrInsertComputed(name, read) as T) : read();
}

/** A label's help, with a hint if its default depends on the defaults version. */
export function helpOf({ help, setting }: LabelRow): string {
  if (setting === undefined) return help;
  const last = defaultsVersions.findLast((version) => defaultOf(setting, version) !== defaultOf(setting));
  return `${help}; "${defaultOf(setting, last)}" with the defaults of ${last}`;
}
