import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { hasOldDefault } from '../../model/defaults/settings.js';
import { settingNames } from '../../model/defaults/table.js';
import { adoptCommand, defaultsVersionOf, newestDefaults } from '../../model/defaults/versions.js';
import { managersBelow, newestLevel } from '../../model/feature-level.js';
import { outdatedServices } from './outdated-services.js';
import type {} from './problem-codes.js';

export const defaultsStatus: FeatureStatus = {
  notices(view) {
    const skipped = view.cluster()?.Restarts?.Services.filter(({ State }) => State === 'skipped') ?? [];
    if (skipped.length === 0 || view.stackLimit) return []; // a cause may name another stack's service
    const outdated = outdatedServices(view, view.cluster()!);
    return skipped
      .filter(({ ServiceID }) => outdated.has(ServiceID))
      .map(({ ServiceID, Service, Message }) =>
        newProblem('restart-skipped', ServiceID, {
          Severity: 'warning',
          Message: `${Service} was not restarted to close its task ports`,
          Details: `Cause: ${Message}.`,
          Remedy: 'Fix that first, also in the Compose file. Then run:',
          Command: adoptCommand,
          Facts: { service: Service, serviceID: ServiceID },
        }),
      );
  },

  summary(view) {
    const cluster = view.cluster();
    const OldSettings = settingNames.filter((name) => hasOldDefault(name, cluster)).length;
    if (cluster === undefined || OldSettings === 0 || view.stackLimit) return {};
    const IsUpgrading = cluster.FeatureLevel < newestLevel && managersBelow(view.list('Node'), newestLevel).length > 0;
    return { Defaults: { Version: defaultsVersionOf(cluster), Latest: newestDefaults, OldSettings, IsUpgrading } };
  },
};
