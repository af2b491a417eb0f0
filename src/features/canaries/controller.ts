import { isDeepStrictEqual } from 'node:util';
import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import type { LoadSource } from '../../manager/usage/service-load.js';
import { asBackgroundWrite } from '../../model/service/background-writes.js';
import { canaryLabels } from '../../model/service/canary-labels.js';
import { canaryPolicyOf } from '../../model/service/canary-policy.js';
import type { CanaryStatus, Service } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { CanaryObservation, passedCanaries } from './observation.js';

const interval_ms = 1_000;
/** How often counts are saved while nothing follows from them. */
const save_ms: Readonly<Record<string, number>> = { observing: 10_000, passed: 60_000 };

export const createCanaryController: FeatureController = ({ load }) => new CanaryController(load);

/** Compares the failed requests of canaries that run with those of the other tasks, and promotes or fails them. */
export class CanaryController implements Controller {
  readonly name = 'canaries';
  readonly isPeriodic = true;
  /** By service. */
  #observations = new Map<string, CanaryObservation>();

  /** Without `load`, as in a dry run, all canaries pass at once. */
  constructor(private readonly load: LoadSource | undefined) {}

  concerns({ kind, after }: Change): boolean {
    return kind === 'Service' && after !== undefined && isObserved(after as Service);
  }

  plan(view: View, now: number): ControllerPlan {
    const services = [...view.list('Service')].filter(isObserved);
    const known = this.#observations;
    this.#observations = new Map();
    const changed = services.flatMap((service) => {
      const CanaryStatus = this.#judge(view, service, known.get(service.ID), now);
      return CanaryStatus && isWorthSaving(service, CanaryStatus, now) ? [{ ...service, CanaryStatus }] : [];
    });
    const Time = new Date(now).toISOString();
    return {
      transactions: changed.map((service) => ({
        Origin: 'reconcile',
        Time,
        Operations: [updateIfUnchanged('Service', isObserved(service) ? asBackgroundWrite(service, Time) : service)],
      })),
      wakeAt: services.length > 0 ? now + interval_ms : undefined,
    };
  }

  #judge(view: View, service: Service, known: CanaryObservation | undefined, now: number): CanaryStatus | undefined {
    const [stored, policy] = [service.CanaryStatus!, canaryPolicyOf(service.Spec)];
    if (policy === undefined) return undefined;
    const observation = known?.since === stored.ObservedSince ? known : new CanaryObservation(stored);
    this.#observations.set(service.ID, observation);
    if (this.load !== undefined) {
      const nodes = [...view.list('Node')].filter(({ Status }) => Status?.State !== 'down').length;
      observation.count(this.load.of(service.ID, ['traffic']), stored.TaskIDs, nodes, now);
    }
    const status =
      this.load === undefined
        ? passedCanaries(stored, policy)
        : observation.judge(stored, policy, now, needsShare(service));
    return status.State === 'promoted' && !mayGoOn(view, service) ? undefined : status;
  }
}

function needsShare({ Spec }: Service): boolean {
  return Spec?.Labels[canaryLabels.minRequests.name] === undefined;
}

function isObserved({ CanaryStatus: status, SpecVersion, Stop }: Service): boolean {
  if (Stop) return false;
  return (status?.State === 'observing' || status?.State === 'passed') && status.SpecVersion === SpecVersion;
}

/** No user has paused the update, and no canary has ended since the service was planned. */
function mayGoOn(view: View, { UpdateStatus, CanaryStatus }: Service): boolean {
  return (
    UpdateStatus?.State === 'updating' &&
    CanaryStatus!.TaskIDs.every((id) => view.get('Task', id)?.Status?.State === 'running')
  );
}

function isWorthSaving({ CanaryStatus: stored, UpdatedAt }: Service, status: CanaryStatus, now: number): boolean {
  if (
    status.State !== stored?.State ||
    status.Message !== stored.Message ||
    status.ObservedSince !== stored.ObservedSince
  )
    return true;
  return Math.abs(now - Date.parse(UpdatedAt)) >= save_ms[status.State]! && !isDeepStrictEqual(status, stored);
}
