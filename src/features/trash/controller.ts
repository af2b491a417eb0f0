import { type FeatureController, transactionsOf } from '../../manager/controllers/controller.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import { removeTrashed, type TrashGroup, trashGroupsOf } from './objects/groups.js';

/** Every manager has the state in memory, and sends all of it to a new one. */
export const trashLimits = { objects: 2_000, bytes: 32 * 2 ** 20 };

const expiryOf = ({ entry }: TrashGroup): number => Date.parse(entry.ExpiresAt);

/** Deletes removed objects when they expire, or when a client removes more than the state can keep. */
export const createTrashController: FeatureController = () => ({
  name: 'trash',
  isPeriodic: true,
  concerns: ({ kind, after }) => kind === 'TrashedObject' && after !== undefined,

  plan(view, now) {
    const all = trashGroupsOf(view);
    const kept = withinLimits(all.filter((group) => expiryOf(group) > now));
    const operations = all.flatMap((group) => (kept.has(group) ? [] : group.objects.map(removeTrashed)));
    return { transactions: transactionsOf('trash', now, operations), wakeAt: earliestOf(Array.from(kept, expiryOf)) };
  },
});

/**
 * The entries of one kind that one token has removed are a share, and so are those of all other clients. The largest share loses its oldest entry,
 * so rotated secrets push out no stack, and no team that of another. The newest entry of a share always stays, and does not count.
 */
function withinLimits(groups: readonly TrashGroup[]): Set<TrashGroup> {
  const kept = new Set(groups);
  const byShare = Map.groupBy(groups, ({ entry, objects }) => `${entry.Kind} ${objects[0]!.TokenName}`);
  const measures = [
    { limit: trashLimits.objects, of: ({ objects }: TrashGroup) => objects.length },
    { limit: trashLimits.bytes, of: ({ entry }: TrashGroup) => entry.SizeBytes ?? 0 },
  ];
  for (const { limit, of } of measures) {
    const shares = Array.from(byShare.values(), (own) => ({
      own,
      used: own.slice(0, -1).reduce((sum, one) => sum + of(one), 0),
    }));
    while (shares.reduce((sum, { used }) => sum + used, 0) > limit) {
      const [largest] = shares.filter(({ own }) => own.length > 1).sort((a, b) => b.used - a.used);
      if (largest === undefined) break;
      const oldest = largest.own.shift()!;
      largest.used -= of(oldest);
      kept.delete(oldest);
    }
  }
  return kept;
}
