import { nextMassSilence } from '../../model/node/mass-silence.js';
import type { Node } from '../../model/types.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { Controller } from './controller.js';
import { transactionsOf } from './controller.js';

/** Records when most nodes have gone silent, and when they are back. They return one by one, so the nodes alone do not tell for long. */
export const massSilenceController: Controller = {
  name: 'mass-silence',
  concerns({ kind, before, after }, view) {
    if (kind !== 'Node') return kind === 'Cluster';
    const [was, is] = [before, after] as (Node | undefined)[];
    if (!is?.SilentAt && view.cluster()?.MassSilence?.ReturnedAt !== '') return false;
    return was?.Status?.State !== is?.Status?.State || was?.Spec?.Availability !== is?.Spec?.Availability;
  },
  plan(view, now) {
    const cluster = view.cluster();
    const MassSilence = cluster && nextMassSilence(cluster, view.list('Node'), now);
    if (!cluster || !MassSilence || MassSilence === cluster.MassSilence) return { transactions: [] };
    return {
      transactions: transactionsOf('reconcile', now, [updateIfUnchanged('Cluster', { ...cluster, MassSilence })]),
      outcome: {
        message: MassSilence.ReturnedAt ? 'most nodes are reachable again' : 'most other nodes went silent at once',
        details: { since: MassSilence.Since },
      },
    };
  },
};
