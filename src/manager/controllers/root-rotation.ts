import { canFinishRotation, finishRotation } from '../ca/root-rotation.js';
import { initialisedCluster } from '../ca/trust.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { Controller } from './controller.js';
import { transactionsOf } from './controller.js';

/** Ends a rotation of the root CA once every node has a certificate from the new root. */
export const rootRotationController: Controller = {
  name: 'root-rotation',
  concerns: ({ kind }) => kind === 'Cluster' || kind === 'Node',
  plan(view, now, random) {
    const rotation = view.cluster()?.RootCA?.Rotation;
    if (!rotation || !canFinishRotation(view, now)) return { transactions: [] };
    const cluster = finishRotation(initialisedCluster(view.cluster()), rotation, random);
    return {
      transactions: transactionsOf('ca', now, [updateIfUnchanged('Cluster', cluster)]),
      outcome: { message: 'root CA rotated: the old root is no longer trusted' },
    };
  },
};
