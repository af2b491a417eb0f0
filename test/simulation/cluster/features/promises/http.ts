import type { Host } from '../../hosts/host.js';
import { isDeaf } from '../listening.js';
import { cannotRun, isPaused, labelOf, versionOf } from '../versions.js';
import { type GuidePromise, isServing, isUnplaced } from './promise.js';

/** Managers are the proxies. */
export const httpPromises = (hosts: readonly Host[]): readonly GuidePromise[] => [
  {
    says: 'https: every proxy has the route and the tasks that run; no other node has either',
    atRest({ service, tasks }) {
      const port = labelOf(service, 'shoal.http.port');
      // Simulated nodes cannot forward a port to a running task, and these updates replace no more tasks.
      const isStuck = cannotRun(versionOf(service.Spec)) || tasks.some(isUnplaced);
      const isHeld = isStuck || isPaused(service) || service.CanaryStatus?.StableSpec;
      const serving = tasks
        .filter((task) => isServing(task) && !isDeaf(task))
        .filter(({ Status }) => !(isHeld && Status?.Lacking));
      for (const { name, raftID, process } of hosts) {
        if (process === undefined) continue;
        const { desired, backends } = process.entrance;
        const isExpected = port !== undefined && raftID > 0;
        const hasRoute = [...(desired?.routes.values() ?? [])].some(({ ServiceID }) => ServiceID === service.ID);
        if (hasRoute !== isExpected) return `${name} ${hasRoute ? 'has' : 'lacks'} its route`;
        const endpoints = backends.find(({ ID }) => ID === `http/${service.ID}/${port}`)?.Endpoints ?? [];
        const missing = serving.find(({ ID }) => !endpoints.some(({ TaskID }) => TaskID === ID));
        if (isExpected && missing) return `${name} lacks ${missing.Name}`;
      }
      return false;
    },
  },
];
