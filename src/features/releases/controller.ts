import {
  type Controller,
  type ControllerInputs,
  type ControllerPlan,
  type FeatureController,
  transactionsOf,
} from '../../manager/controllers/controller.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import { isRouted } from '../../manager/reconcile/routed-ports.js';
import { stackServicesOf } from '../../manager/reconcile/updates/stack-services.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { isOneOf } from '../../model/collections.js';
import { featureLevelOf, newestLevel } from '../../model/feature-level.js';
import { asBackgroundWrite } from '../../model/service/background-writes.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Deployment, OperationInit, Release, ReleasePhase, Service, Task } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { advanceRelease } from './advance.js';
import { withProbedBackends } from './frontends.js';
import { Observation } from './observation.js';
import { ReleasePlan } from './release-plan.js';

/** Between two steps if nothing changes. An ended release stays for commands that still wait for it, and for notifications. */
const interval_ms: Record<ReleasePhase, number> = {
  rolling: 250,
  comparing: 500,
  reverting: 500,
  watching: 1_000,
  failed: 5_000,
  succeeded: 3_600_000,
  'rolled-back': 3_600_000,
  superseded: 3_600_000,
};
/** A step reads all tasks of its release, and those of a large one change many times a second. */
const rest_ms = 50;

/** None in a dry run, where every task starts. */
export const createReleaseController: FeatureController = (inputs) =>
  inputs.upToDate ? undefined : new ReleaseController(inputs);

/** Stores the releases that services and deployments name, and has each take its steps. */
class ReleaseController implements Controller {
  readonly name = 'releases';
  readonly isPeriodic = true;
  /** By release. */
  readonly #followed = new Map<string, { phase: ReleasePhase; seen: Observation; steppedAt: number; dueAt: number }>();

  constructor(private readonly inputs: ControllerInputs) {}

  concerns({ kind, before, after }: Change, view: View): boolean {
    if (kind === 'Deployment' || kind === 'Cluster') return true;
    const service = kind === 'Task' ? view.get('Service', ((after ?? before) as Task).ServiceID) : undefined;
    const services = kind === 'Service' ? ([before, after] as (Service | undefined)[]) : [service];
    const ids = kind === 'Release' ? [(after ?? before)!.ID] : services.flatMap((one) => one?.OpenRelease?.ID ?? []);
    let isSooner = false;
    for (const followed of ids.map((id) => this.#followed.get(id))) {
      isSooner ||= !followed || followed.dueAt > followed.steppedAt + rest_ms;
      if (followed) followed.dueAt = Math.min(followed.dueAt, followed.steppedAt + rest_ms);
    }
    return isSooner;
  }

  plan(view: View, now: number): ControllerPlan {
    if (featureLevelOf(view.cluster()) < newestLevel) return { transactions: [] };
    const named = Map.groupBy([...view.list('Service')], ({ OpenRelease }) => OpenRelease?.ID ?? '');
    const created = createReleases(view, named, now);
    if (created.length > 0) return { transactions: transactionsOf('reconcile', now, created), wakeAt: now };
    for (const id of this.#followed.keys()) if (!view.get('Release', id)) this.#followed.delete(id);
    const steps = [...view.list('Release')].map((release) =>
      this.#step(view, now, release, named.get(release.ID) ?? []),
    );
    const operations = steps.some((step) => step.length > 0) ? steps : [followBackends(view, now)];
    return {
      transactions: operations.flatMap((step) => transactionsOf('reconcile', now, step)),
      wakeAt: earliestOf(Array.from(this.#followed.values(), ({ dueAt }) => dueAt)),
    };
  }

  planFailed(): boolean {
    for (const followed of this.#followed.values()) followed.dueAt = followed.steppedAt + rest_ms;
    return false;
  }

  #step(view: View, now: number, stored: Release, members: readonly Service[]): OperationInit[] {
    const { ID, Phase, PhaseAt, Version } = stored;
    const known = this.#followed.get(ID);
    if (known && now < known.dueAt && now >= known.steppedAt) return [];
    const seen = known?.seen.phaseAt === PhaseAt ? known.seen : new Observation(PhaseAt, this.inputs);
    if (known?.phase === 'rolling' && Phase === 'watching') seen.continueFrom(known.seen);
    const isOver =
      isOneOf(Phase, ['succeeded', 'rolled-back', 'superseded']) || (Phase === 'failed' && members.length === 0);
    const wait_ms = isOver ? interval_ms.succeeded : interval_ms[Phase];
    const followed = { phase: Phase, seen, steppedAt: now, dueAt: now + wait_ms };
    this.#followed.set(ID, followed);
    if (isOver && members.length === 0)
      return now - Date.parse(PhaseAt) < wait_ms
        ? []
        : [{ Action: 'remove', Kind: 'Release', ID, ExpectedVersion: Version!.Index }];

    const ServiceIDs = [...new Set([...stored.ServiceIDs, ...members.map((one) => one.ID)])];
    const plan = new ReleasePlan(view, now, { ...stored, ServiceIDs }, seen);
    // It has taken over the services of a release that it has superseded.
    if (ServiceIDs.length > stored.ServiceIDs.length) plan.enter('rolling', { WatchedUntil: '' });
    else {
      seen.beginStep(now);
      const sites = members[0] && stored.Stack ? stackServicesOf(view, members[0]) : members;
      for (const site of sites) if (isRouted(view, site)) seen.baselineOf(plan, site);
      advanceRelease(plan);
      if (seen.awaitsRoutes) followed.dueAt = now + rest_ms;
    }
    return plan.operations();
  }
}

/** A deployment also has the services that the next change has taken away already. */
function createReleases(view: View, named: ReadonlyMap<string, readonly Service[]>, now: number): OperationInit[] {
  const pending = [...view.list('Deployment')].filter(({ Outcome }) => Outcome?.State === 'pending');
  const changedBy = (entry: Deployment | undefined) =>
    (entry?.Steps ?? []).filter(({ Kind, Action }) => Kind === 'service' && !isOneOf(Action, ['none', 'remove']));
  return [...new Set([...named.keys(), ...pending.map(({ ID }) => ID)])]
    .filter((id) => id !== '' && !view.get('Release', id))
    .map((ID) => {
      const [entry, members = []] = [view.get('Deployment', ID), named.get(ID)];
      const ServiceIDs = [...new Set([...changedBy(entry), ...members].map((one) => one.ID))];
      const [Stack, PhaseAt] = [stackOf(entry ?? members[0]!), new Date(now).toISOString()];
      return { Action: 'create', ID, Release: { ID, Stack, Phase: 'rolling', PhaseAt, ServiceIDs } };
    });
}

function followBackends(view: View, now: number): OperationInit[] {
  const rolling = [...view.list('Release')].filter(({ Phase }) => Phase === 'rolling').map(({ Stack }) => Stack);
  return [...view.list('Service')]
    .filter((service) => service.Release?.BackendIDs.length || rolling.includes(stackOf(service)))
    .flatMap((service) => withProbedBackends(view, service) ?? [])
    .map((service) => updateIfUnchanged('Service', asBackgroundWrite(service, new Date(now).toISOString())));
}
