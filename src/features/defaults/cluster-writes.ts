import { isDeepStrictEqual } from 'node:util';
import type { ClusterEffects, ClusterRequest } from '../../api/objects/cluster-effects.js';
import { timestamp } from '../../model/async/clock.js';
import { levelOf } from '../../model/feature-level.js';
import type { Cluster, SwarmSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { describeKept } from './describe-kept.js';
import { planSettings } from './plan-settings.js';
import { readSettingsRequest, requireUpgradedManagers } from './read-request.js';

/** Stores the defaults version, and keeps the former value of a changed setting for what depends on it. */
export function versionedSettingsEffects(
  view: View,
  { Labels }: SwarmSpec,
  _isDryRun: boolean,
  { api, body }: ClusterRequest,
): ClusterEffects {
  const cluster = view.cluster();
  if (cluster === undefined) return { changes: [], warnings: [] };
  const request = readSettingsRequest(view, Labels, body);
  const { To, Changes, Kept, Restarts, Unconfirmed, Warnings } = planSettings(view, request, api.clock.now());
  const known = cluster.Defaults?.Kept ?? [];
  const added = Kept.filter((one) => !known.some((other) => isDeepStrictEqual(one, other)));
  if (added[0])
    requireUpgradedManagers(
      view,
      levelOf('defaults-versions'),
      `${added[0].Service} depends on the present value of ${added[0].Name}, and keeping it`,
    );
  const fields: Partial<Cluster> = {
    ...((request.version || Kept.length + known.length > 0) && { Defaults: { Version: To, Kept } }),
    ...(request.version && { Restarts: { Services: Restarts, ChangedAt: timestamp(api.clock) } }),
  };
  const unlabelled = Changes.filter(({ Name }) => request.version || request.confirmed.some((one) => one === Name));
  const advice = Unconfirmed.map((name) => `To change ${name}: shoal swarm update --confirm ${name}`);
  return {
    changes: unlabelled.map(({ Name, Before, After }) => ({ Field: Name, Before, After })),
    warnings: request.version ? [] : [...Warnings, ...describeKept(added), ...advice], // with a version, the plan has them
    write: { fields },
  };
}
