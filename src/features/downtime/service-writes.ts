import type { ServiceRules, ServiceWrite } from '../../manager/services/service-rules.js';
import { ShoalError } from '../../model/errors.js';
import { isStopped, staysStopped } from '../../model/service/downtime.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Service } from '../../model/types.js';
import { objectsOfStack } from '../stacks/stack-objects.js';
import { maintenanceWarning, startCommand } from './advice.js';

/** No deployment ends planned downtime: a pipeline must not start a stack whose data is being worked on. */
export const downtimeRules: ServiceRules = {
  created: withDowntimeOfStack,
  updated(after, update) {
    if (stackOf(after) === stackOf(update.before)) return after;
    if (!isStopped(after)) return withDowntimeOfStack({ ...after, Maintenance: undefined }, update);
    throw new ShoalError(
      'failed-precondition',
      `service ${after.Spec!.Name} cannot leave a stopped stack. Start that first: ${startCommand(stackOf(update.before))}`,
    );
  },
  creationWarnings: downtimeWarnings,
  warnings: downtimeWarnings,
};

/** A deployment may have removed all other services by now. */
function withDowntimeOfStack(service: Service, { view, beforeDeployment }: ServiceWrite): Service {
  const others = stackOf(service) === '' ? [] : objectsOfStack(beforeDeployment ?? view, 'Service', stackOf(service));
  const { Stop } = others.find(isStopped) ?? {};
  const { Maintenance } = others.find((one) => one.Maintenance?.Page) ?? others[0] ?? {};
  return { ...service, ...(Stop && { Stop: { ...Stop, Phase: 'stopped' } }), ...(Maintenance && { Maintenance }) };
}

function downtimeWarnings(service: Service): string[] {
  const stack = stackOf(service);
  if (staysStopped(service))
    return [
      `service ${service.Spec!.Name} stays stopped with its stack, and changes apply when that starts: ${startCommand(stack)}`,
    ];
  return service.Maintenance?.IsOn ? [maintenanceWarning(stack)] : [];
}
