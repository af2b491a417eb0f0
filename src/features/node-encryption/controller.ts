import type { FeatureController } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { nextPhase } from './phases.js';

/** Turns node encryption on and off, in steps that lose no connection. */
export const createNodeEncryptionController: FeatureController = () => ({
  name: 'node-encryption',
  concerns: ({ kind }) => kind === 'Cluster' || kind === 'Node',

  plan(view, now) {
    const [cluster, NodeEncryption] = [view.cluster(), nextPhase(view)];
    if (cluster === undefined || NodeEncryption === cluster.NodeEncryption) return { transactions: [] };
    const Operations = [updateIfUnchanged('Cluster', { ...cluster, NodeEncryption })];
    return {
      transactions: [{ Origin: 'networks', Time: new Date(now).toISOString(), Operations }],
      outcome: { message: 'node encryption changed', details: { phase: NodeEncryption ?? 'off' } },
    };
  },
});
