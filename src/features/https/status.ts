import type { FeatureStatus } from '../../manager/status/judgement.js';
import { wholeView } from '../../store/view.js';
import { visibleRoutes } from './api/route-rows.js';
import type {} from './problem-codes.js';
import { httpRoutesOf } from './routes/http-routes.js';
import { certificateMetrics } from './status/certificate-metrics.js';
import { certificateProblems, rootRotationProblems } from './status/certificate-problems.js';
import { entranceProblems } from './status/entrance-problems.js';
import { BackendFailures } from './status/failing-backends.js';
import { failsRequests, RouteFailures } from './status/failing-routes.js';
import { missingPortProblems } from './status/missing-ports.js';
import { networkProblems } from './status/network-problems.js';
import {
  bypassProblems,
  refusedRouteProblems,
  unguardedPortProblems,
  unreachableTaskProblems,
} from './status/route-problems.js';
import { traefikFileProblems } from './status/traefik-problems.js';

export const httpsStatus: FeatureStatus = {
  judge(found, { view, service }) {
    if (found.health.State !== 'running' || !failsRequests(view, service)) return found;
    return { ...found, health: { ...found.health, State: 'failing', IsUp: false, Message: 'its requests fail' } };
  },
  problems(view, now_ms) {
    const all = httpRoutesOf(wholeView(view));
    const routes = visibleRoutes(view, all);
    if (routes.length === 0) return [];
    return [
      ...entranceProblems(view),
      ...networkProblems(view, all),
      ...rootRotationProblems(view),
      ...refusedRouteProblems(routes),
      ...bypassProblems(routes),
      ...unguardedPortProblems(view, all),
      ...new BackendFailures(view).problems(routes),
      ...traefikFileProblems(view),
      ...new RouteFailures(view).problems(routes),
      ...unreachableTaskProblems(view, routes),
      ...certificateProblems(view, now_ms, all),
      ...missingPortProblems(view, routes),
    ];
  },
  metrics: certificateMetrics,
};
