import { newestLevel } from '../../model/feature-level.js';
import { rowsOn } from '../../model/labels/label-table.js';
import type { Cluster } from '../../model/types.js';
import { chosenValueOf, type FormerSettingName, formerSettings, formerValueOf, versionOf } from '../former-settings.js';
import type { Migration } from '../migration.js';

const names = Object.keys(formerSettings) as FormerSettingName[];
const isRemoved = (label: string) =>
  names.some((name) => formerSettings[name].label === label) && !rowsOn('cluster').some(({ name }) => name === label);

/**
 * The last step: gives the cluster today's defaults and the feature level. The owner's choices stay, but for those of removed settings. Until the
 * newest level, the defaults version tells managers of 0.5.0 to behave alike.
 */
export function adoptDefaults(migration: Migration, FeatureLevel: number): void {
  const cluster = migration.view.cluster()!;
  const Labels = Object.fromEntries(Object.entries(cluster.Spec?.Labels ?? {}).filter(([name]) => !isRemoved(name)));
  const isMixed = FeatureLevel < newestLevel;
  migration.updateCluster({
    Spec: cluster.Spec && { ...cluster.Spec, Labels },
    FeatureLevel,
    Defaults: isMixed ? { Version: '0.5', Kept: [] } : undefined,
    Restarts: undefined,
    InitialFeatureLevel: isMixed ? 5 : 0,
    RebalancesByDefault: isMixed,
  });
  migration.notes.unshift(...describeChanges(migration.stored.cluster()!, migration.view.cluster()!));
}

function describeChanges(before: Cluster, after: Cluster): string[] {
  const changed = names.filter(
    (name) => formerValueOf(name, before) !== (chosenValueOf(name, after) ?? formerSettings[name].today),
  );
  const changes = changed.map((name) => {
    const owner = chosenValueOf(name, before) ? ', which was your choice,' : '';
    return `${name} from "${formerValueOf(name, before)}"${owner} to "${formerSettings[name].today}"`;
  });
  const version = versionOf(before);
  return [
    ...(version === '0.5' ? [] : [`The cluster had the defaults of Shoal ${version}, and now behaves as a new one.`]),
    ...(changes.length === 0 ? [] : [`Changed: ${changes.join('; ')}.`]),
  ];
}
