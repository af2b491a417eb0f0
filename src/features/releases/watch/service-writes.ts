import type { ServiceRules } from '../../../manager/services/service-rules.js';
import { openReleaseOf } from '../../../model/service/release.js';

export const releaseWatchRules: ServiceRules = {
  shown(service) {
    const WatchedUntil = openReleaseOf(service)?.Watch?.Until;
    return WatchedUntil ? { ...service, WatchedUntil } : service;
  },
};
