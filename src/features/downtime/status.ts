import { downtimeStateOf } from '../../manager/status/downtime-state.js';
import { atRest, type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import { isSuspended, staysStopped } from '../../model/service/downtime.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Service } from '../../model/types.js';
import { endMaintenanceCommand, startCommand } from './advice.js';
import type {} from './problem-codes.js';

export const downtimeStatus: FeatureStatus = {
  judge(found, { service }) {
    if (!isSuspended(service)) return found;
    const health = { ...found.health, Update: undefined, IsStopped: true };
    const calm = { ...found, health, problems: [], notices: [], waiting: [], finalFailure: undefined };
    return atRest(calm, 'stopped', 'its stack is stopped');
  },
  rollout(found, { view, service }) {
    if (!isSuspended(service)) return service.Stop ? { ...found, IsReached: false } : found;
    const Note = { Message: downtimeStateOf(view, service)!, AwaitsUser: staysStopped(service) };
    return { ...found, IsPlanned: true, IsReached: false, Update: undefined, Waiting: undefined, Note };
  },
  notices(view) {
    const stacksWith = (test: (service: Service) => unknown) => [
      ...new Set([...view.list('Service')].filter(test).map(stackOf)),
    ];
    return [
      ...stacksWith(staysStopped).map((stack) =>
        newProblem('stack-stopped', stack, {
          Severity: 'warning',
          Message: `Stack ${stack} is stopped`,
          Remedy: 'To start it:',
          Command: startCommand(stack),
          Facts: { stack },
        }),
      ),
      ...stacksWith(({ Maintenance }) => Maintenance?.IsOn).map((stack) =>
        newProblem('stack-in-maintenance', stack, {
          Severity: 'warning',
          Message: `Stack ${stack} is in maintenance mode`,
          Remedy: 'To let visitors in again:',
          Command: endMaintenanceCommand(stack),
          Facts: { stack },
        }),
      ),
    ];
  },
};
