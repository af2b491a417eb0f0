import { type Controller, type FeatureController, transactionsOf } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import type { OperationInit } from '../../model/types.js';
import { mountedPaths } from './stored-paths.js';

/** Forgets the paths that no service mounts, so that a later service waits for new reports. */
const controller: Controller = {
  name: 'host paths',
  concerns: ({ kind }, view) => (kind === 'Service' || kind === 'NodePaths') && view.count('NodePaths') > 0,
  plan(view, now) {
    const mounted = mountedPaths(view);
    const Operations = [...view.list('NodePaths')].flatMap((stored): OperationInit[] => {
      const Paths = stored.Paths.filter(({ Path }) => mounted.has(Path));
      if (Paths.length === 0)
        return [{ Action: 'remove', Kind: 'NodePaths', ID: stored.ID, ExpectedVersion: stored.Version?.Index }];
      return Paths.length < stored.Paths.length ? [updateIfUnchanged('NodePaths', { ...stored, Paths })] : [];
    });
    return { transactions: transactionsOf('reconcile', now, Operations) };
  },
};

export const createHostPathController: FeatureController = ({ monotonic_ms }) => monotonic_ms && controller;
