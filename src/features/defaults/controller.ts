import type { Controller, FeatureController } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import type { DefaultsRestart } from '../../model/types.js';
import { isUnfinished } from './responses.js';
import { nextRestartStep } from './restarts.js';

/** A restart waits for tasks, nodes and volumes, and is rare: polling costs less than a look at each of their changes. */
const poll_ms = 500;

/** Replaces the tasks that a change of the defaults has listed, one service at a time. It stops at the first failure, whose cause may hit the others too. */
const controller: Controller = {
  name: 'defaults',
  concerns: ({ kind }, view) =>
    kind === 'Cluster' || (kind === 'Service' && Boolean(view.cluster()?.Restarts?.Services.some(isUnfinished))),
  plan(view, now) {
    const cluster = view.cluster();
    const all = cluster?.Restarts?.Services ?? [];
    const current = all.find(isUnfinished);
    if (current === undefined) return { transactions: [] };
    const step = nextRestartStep(view, current, now);
    if (step === undefined) return { transactions: [], wakeAt: now + poll_ms };
    const Services = all.map((one): DefaultsRestart => {
      if (one === current) return { ...one, ...step.fields };
      const isCancelled = step.fields.State === 'failed' && isUnfinished(one);
      return isCancelled ? { ...one, State: 'skipped', Message: `the restart of ${current.Service} has failed` } : one;
    });
    const Time = new Date(now).toISOString();
    const Operations = [
      updateIfUnchanged('Cluster', { ...cluster, Restarts: { Services, ChangedAt: Time } }),
      ...(step.service ? [updateIfUnchanged('Service', step.service)] : []),
    ];
    return { transactions: [{ Origin: 'reconcile', Time, Operations }], wakeAt: now };
  },
};

/** A dry run has no nodes that would report ports and volumes. */
export const createDefaultsController: FeatureController = ({ monotonic_ms }) => monotonic_ms && controller;
