import { memoized } from '../collections.js';
import type { LabelMap } from '../labels/label-row.js';
import type { Cluster, KeptSetting } from '../types.js';
import { defaultOf, type FlaglessSetting, type SettingName, type SettingValue, settingTable } from './table.js';
import { defaultsVersionOf } from './versions.js';

/** The value that these cluster labels give the setting; undefined if they leave it to the defaults version. */
export function overrideOf(name: SettingName, labels: LabelMap | undefined): string | undefined {
  const { label, labelValues } = settingTable[name];
  const text = label && labels?.[label];
  return text && labelValues ? labelValues[text] : text;
}

const keptIn = memoized(({ Defaults }: Cluster) => {
  const kept = new Map<string, Map<string, KeptSetting>>();
  for (const one of Defaults?.Kept ?? []) kept.getOrInsertComputed(one.Name, () => new Map()).set(one.Service, one);
  return kept;
});

/** Without `serviceName`: what is kept for the whole cluster. */
export const keptSetting = (name: SettingName, cluster: Cluster | undefined, serviceName = '') =>
  cluster && keptIn(cluster).get(name)?.get(serviceName);

/** The value in effect: one kept for the service, the label's, one kept for the cluster, or that of its defaults version. */
export function settingText(name: SettingName, cluster: Cluster | undefined, serviceName = ''): string {
  return (
    (serviceName === '' ? undefined : keptSetting(name, cluster, serviceName)?.Value) ??
    overrideOf(name, cluster?.Spec?.Labels) ??
    keptSetting(name, cluster)?.Value ??
    defaultOf(name, defaultsVersionOf(cluster))
  );
}

/** `settingText` with the type of the row's values. `clusterSetting` reads a setting that has a flag. */
export const settingOf = settingText as <Name extends FlaglessSetting>(
  name: Name,
  cluster: Cluster | undefined,
  serviceName?: string,
) => SettingValue<Name>;

/** All that settings depend on, for code that watches for changes. */
export const settingSourcesOf = (cluster: Cluster | undefined): unknown => [cluster?.Spec?.Labels, cluster?.Defaults];

/** Whether the cluster has another value than the newest default, although its owner has not chosen one. */
export const hasOldDefault = (name: SettingName, cluster: Cluster | undefined): boolean =>
  overrideOf(name, cluster?.Spec?.Labels) === undefined && settingText(name, cluster) !== defaultOf(name);
