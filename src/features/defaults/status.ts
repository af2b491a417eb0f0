import type { FeatureStatus } from '../../manager/status/judgement.js';
import { hasOldDefault } from '../../model/defaults/settings.js';
import { settingNames } from '../../model/defaults/table.js';
import { defaultsVersionOf, newestDefaults } from '../../model/defaults/versions.js';
import { managersBelow, newestLevel } from '../../model/feature-level.js';

export const defaultsStatus: FeatureStatus = {
  summary(view) {
    const cluster = view.cluster();
    const OldSettings = settingNames.filter((name) => hasOldDefault(name, cluster)).length;
    if (cluster === undefined || OldSettings === 0 || view.stackLimit) return {};
    const IsUpgrading = cluster.FeatureLevel < newestLevel && managersBelow(view.list('Node'), newestLevel).length > 0;
    return { Defaults: { Version: defaultsVersionOf(cluster), Latest: newestDefaults, OldSettings, IsUpgrading } };
  },
};
