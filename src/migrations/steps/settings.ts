import { newestLevel } from '../../model/feature-level.js';
import type { Cluster } from '../../model/types.js';
import {
  chosenValueOf,
  type FormerSettingName,
  formerSettings,
  formerValueOf,
  keptForPreviousNodes,
  removedSettings,
  versionOf,
} from '../former-settings.js';
import type { Migration } from '../migration.js';
import { hasPreviousNodes, previousNodesMatchTaskPort } from '../task-port-match.js';

const names = Object.keys(formerSettings) as FormerSettingName[];

/**
 * The last step: gives the cluster today's defaults and the feature level. The owner's choices stay, but for those of removed settings. Until the
 * newest level, the defaults version tells managers of 0.5.0 to behave alike.
 */
export function adoptDefaults(migration: Migration, FeatureLevel: number): void {
  const cluster = migration.view.cluster()!;
  const Labels = { ...cluster.Spec?.Labels };
  for (const name of removedSettings) delete Labels[formerSettings[name].label!];
  const matchesTaskPort =
    formerValueOf('firewall-match', cluster) === 'task-port' || previousNodesMatchTaskPort(cluster);
  const Kept = matchesTaskPort && hasPreviousNodes(migration.view) ? [keptForPreviousNodes] : [];
  const isMixed = FeatureLevel < newestLevel;
  migration.updateCluster({
    Spec: cluster.Spec && { ...cluster.Spec, Labels },
    FeatureLevel,
    Defaults: isMixed || Kept.length > 0 ? { Version: '0.5', Kept } : undefined,
    Restarts: undefined,
    InitialFeatureLevel: isMixed ? 5 : 0,
    RebalancesByDefault: isMixed,
  });
  migration.notes.unshift(...describeChanges(migration.stored.cluster()!, migration.view.cluster()!));
}

function describeChanges(before: Cluster, after: Cluster): string[] {
  const valueAfter = (name: FormerSettingName) => chosenValueOf(name, after) ?? formerSettings[name].today;
  const changed = names.filter((name) => formerValueOf(name, before) !== valueAfter(name));
  const changes = changed.map((name) => {
    const owner = chosenValueOf(name, before) ? ', which was your choice,' : '';
    return `${name} from "${formerValueOf(name, before)}"${owner} to "${valueAfter(name)}"`;
  });
  const version = versionOf(before);
  return [
    ...(version === '0.5' ? [] : [`The cluster had the defaults of Shoal ${version}, and now behaves as a new one.`]),
    ...(changes.length === 0 ? [] : [`Changed: ${changes.join('; ')}.`]),
  ];
}
