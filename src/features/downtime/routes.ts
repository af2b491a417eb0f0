import { readJSON } from '../../api/http/request-body.js';
import { type Handler, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { propose } from '../../api/objects/propose.js';
import { reviewChange } from '../../api/objects/review-change.js';
import { isRouted } from '../../manager/reconcile/routed-ports.js';
import { retryOnConflict, updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../model/async/clock.js';
import { complete } from '../../model/encoding/codec.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { isStopped } from '../../model/service/downtime.js';
import type { DowntimeRequest, Maintenance, Service } from '../../model/types.js';
import { fail } from '../../model/validate/check.js';
import type { View } from '../../store/view.js';
import { objectsOfStack } from '../stacks/stack-objects.js';
import { maintenanceWarning, startCommand } from './advice.js';
import { startedService, stoppedService } from './transitions.js';

/** The page is replicated with each change of a routed service, and sent to every proxy. */
const page_KiB_max = 64;

interface DowntimeAction {
  change(service: Service, time: string): Service;
  /** Returns warnings, or throws to refuse. */
  check?(stack: string, services: readonly Service[], view: View): string[];
}

const remindOfMaintenance: DowntimeAction['check'] = (stack, services) =>
  services.some(({ Maintenance }) => Maintenance?.IsOn) ? [maintenanceWarning(stack)] : [];

const actions: Record<string, DowntimeAction> = {
  stop: { change: (service) => stoppedService(service, false) },
  start: { change: startedService, check: remindOfMaintenance },
  restart: { change: (service) => stoppedService(service, true), check: remindOfMaintenance },
  'maintenance/on': {
    change: (service) => withMaintenanceFields(service, { IsOn: true }),
    check(stack, services, view) {
      if (!services.some((service) => isRouted(view, service)))
        throw new ShoalError(
          'failed-precondition',
          `stack ${stack} has no HTTP route that could show a maintenance page`,
        );
      return services.flatMap(({ Spec, Endpoint }) =>
        Endpoint?.Ports.length ? `the published ports of ${Spec!.Name} stay open` : [],
      );
    },
  },
  'maintenance/off': {
    change: (service) => withMaintenanceFields(service, { IsOn: false }),
    check: (stack, services) =>
      services.some(isStopped)
        ? [`stack ${stack} is stopped, so visitors still get the maintenance page. To start it: ${startCommand(stack)}`]
        : [],
  },
};

export const downtimeRoutes: readonly Route[] = Object.entries(actions).map(([name, action]) => ({
  method: 'POST',
  pattern: `/shoal/stacks/{name}/${name}`,
  access: 'operators',
  handle: changeStack(action),
  ...(name === 'stop' && { freesDisk: true }),
}));

/** Changes all services of the stack in one transaction, and none of their specs. */
function changeStack({ change, check }: DowntimeAction): Handler {
  return async (api, context) => {
    const [manager, stack] = [requireManager(api), context.params.name!];
    const request = fromJSON('DowntimeRequest', (await readJSON(api, context)) ?? {});
    if (Buffer.byteLength(request.Page ?? '') > page_KiB_max * 1024)
      fail('Page', `must not be larger than ${page_KiB_max} KiB`);
    const result = await retryOnConflict(async () => {
      const view = await manager.read();
      const services = requireServices(view, stack);
      const warnings = check?.(stack, services, view) ?? [];
      const changed = services
        .map((service, at) =>
          change(withPage(service, request, at === 0 || isRouted(view, service)), timestamp(api.clock)),
        )
        .filter((service) => !services.includes(service));
      const review = reviewChange(
        api,
        context,
        view,
        changed.map((service) => updateIfUnchanged('Service', service)),
      );
      if (changed.length > 0) await propose(api, manager, review.operations);
      const updated = services.filter(({ UpdateStatus }) => (UpdateStatus?.State ?? 'updating') === 'updating');
      return {
        ServiceIDs: services.map(({ ID }) => ID),
        UpdatedServiceIDs: updated.map(({ ID }) => ID),
        Warnings: [...warnings, ...review.warnings],
      };
    });
    sendJSON(context, 200, toJSON('DowntimeResult', result));
  };
}

function requireServices(view: View, stack: string): Service[] {
  const services = stack === '' ? [] : objectsOfStack(view, 'Service', stack);
  if (services.length === 0) throw new ShoalError('not-found', `there is no stack ${stack}`);
  return services;
}

const withMaintenanceFields = (service: Service, fields: Partial<Maintenance>): Service => ({
  ...service,
  Maintenance: complete('Maintenance', { ...service.Maintenance, ...fields }),
});

function withPage(service: Service, { Page, RetryAfterSeconds }: DowntimeRequest, storesPage: boolean): Service {
  const fields = {
    ...(Page !== undefined && { Page: storesPage ? Page : '' }),
    ...(RetryAfterSeconds !== undefined && { RetryAfterSeconds }),
  };
  return Object.keys(fields).length > 0 ? withMaintenanceFields(service, fields) : service;
}
