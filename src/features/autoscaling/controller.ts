import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { transactionsOf } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import type { LoadExtra, LoadSource, ServiceLoad } from '../../manager/usage/service-load.js';
import { isAutoscaled } from '../../model/service/autoscaling.js';
import type { Service } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { ScaleHistory } from './scale-history.js';
import { hasResourceTarget, replicasOf, scalePolicyOf, usesTraffic } from './scale-policy.js';
import { type AutoscaledService, scaleService } from './scale-service.js';

/** How often a service is looked at; more often without replicas, as clients then wait for the decision. */
const interval_ms = { running: 1_000, stopped: 250 };
/** Services in one entry of Raft's log. */
const operations_max = 100;

export const createAutoscalingController: FeatureController = ({ load }) => new AutoscalingController(load);

/** Sets the number of replicas of services with the labels `shoal.scale.…` by their load. Without such services it is never woken. */
export class AutoscalingController implements Controller {
  readonly name = 'autoscaling';
  readonly isPeriodic = true;
  #services = new Map<string, AutoscaledService & { dueAt: number }>();
  #isOutdated = true;

  /** Without `load`, as in a dry run, it changes nothing. */
  constructor(private readonly load: LoadSource | undefined) {}

  concerns({ kind, id, after }: Change): boolean {
    if (kind !== 'Service') return false;
    const isOurs = this.#services.has(id) || isAutoscaled((after as Service | undefined)?.Spec?.Labels ?? {});
    this.#isOutdated ||= isOurs;
    return isOurs;
  }

  plan(view: View, now: number): ControllerPlan {
    if (this.load === undefined) return { transactions: [] };
    if (this.#isOutdated) this.#findServices(view);
    const changed: Service[] = [];
    let wakeAt: number | undefined;
    for (const one of this.#services.values()) {
      if (one.dueAt <= now && changed.length < operations_max) {
        const scaled = scaleService(view, one, measure(this.load, one), now);
        if (scaled !== undefined) changed.push(scaled);
        // At multiples of the interval, so that services share a plan.
        const every_ms = interval_ms[replicasOf(one.service.Spec) === 0 ? 'stopped' : 'running'];
        one.dueAt = (Math.floor(now / every_ms) + 1) * every_ms;
      }
      wakeAt = Math.min(wakeAt ?? one.dueAt, one.dueAt);
    }
    if (changed.length === 0) return { transactions: [], wakeAt };
    const Operations = changed.map((service) => updateIfUnchanged('Service', service));
    const services = changed.map(
      ({ Spec, ScaleStatus }) => `${Spec?.Name}=${replicasOf(Spec)} (${ScaleStatus?.State})`,
    );
    return {
      transactions: transactionsOf('reconcile', now, Operations),
      outcome: { message: 'autoscaling updated services', details: { services } },
      wakeAt,
    };
  }

  #findServices(view: View): void {
    const known = this.#services;
    this.#services = new Map();
    for (const service of view.list('Service')) {
      const policy = scalePolicyOf(service.Spec);
      if (policy === undefined || service.Stop) continue;
      const { history = new ScaleHistory(), dueAt = 0 } = known.get(service.ID) ?? {};
      this.#services.set(service.ID, { service, policy, history, dueAt });
    }
    this.#isOutdated = false;
  }
}

function measure(source: LoadSource, { service, policy }: AutoscaledService): ServiceLoad {
  const { min, targets } = policy;
  const extras: LoadExtra[] = usesTraffic(policy) ? ['traffic'] : [];
  if (replicasOf(service.Spec) === 0) extras.push('waiting');
  if (hasResourceTarget(policy)) extras.push('usage');
  // Listing connections is expensive on a busy node, and requests show as well that a service is in use.
  if (targets.has('connections') || (min === 0 && source.of(service.ID, extras).requestsPerSecond === 0))
    extras.push('connections');
  return source.of(service.ID, extras);
}
