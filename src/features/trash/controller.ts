import { type FeatureController, transactionsOf } from '../../manager/controllers/controller.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import { removeTrashed, type TrashGroup, trashGroupsOf } from './objects/groups.js';

const expiryOf = ({ entry }: TrashGroup): number => Date.parse(entry.ExpiresAt);

/** Deletes removed objects when they expire. */
export const createTrashController: FeatureController = () => ({
  name: 'trash',
  isPeriodic: true,
  concerns: ({ kind, after }) => kind === 'TrashedObject' && after !== undefined,

  plan(view, now) {
    const { expired = [], kept = [] } = Object.groupBy(trashGroupsOf(view), (group) =>
      expiryOf(group) > now ? 'kept' : 'expired',
    );
    const operations = expired.flatMap(({ objects }) => objects.map(removeTrashed));
    return { transactions: transactionsOf('trash', now, operations), wakeAt: earliestOf(kept.map(expiryOf)) };
  },
});
