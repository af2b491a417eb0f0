import type { FeatureStatus } from '../../manager/status/judgement.js';
import { visibleRoutes } from './api/route-rows.js';
import { certificateProblems } from './status/certificate-problems.js';
import { entranceProblems } from './status/entrance-problems.js';
import { refusedRouteProblems, unreachableTaskProblems } from './status/route-problems.js';

export const httpsStatus: FeatureStatus = {
  problems(view, now_ms) {
    const routes = visibleRoutes(view);
    if (routes.length === 0) return [];
    return [
      ...entranceProblems(view),
      ...refusedRouteProblems(routes),
      ...unreachableTaskProblems(view, routes),
      ...certificateProblems(view, now_ms),
    ];
  },
};
