import type { ServiceRules } from '../../../manager/services/service-rules.js';
import { openReleaseOf, releaseDefaultsOf } from '../../../model/service/release.js';

export const releaseWatchRules: ServiceRules = {
  shown(service) {
    if (!service.Release) return service;
    return {
      ...service,
      WatchedUntil: openReleaseOf(service)?.Watch?.Until,
      ReleaseDefaults: releaseDefaultsOf(service),
    };
  },
};
