import { claimsVersionID, reservation_days } from '../../manager/access/claims.js';
import type { FeatureController } from '../../manager/controllers/controller.js';
import { transactionsOf } from '../../manager/controllers/controller.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import type { OperationInit, Reservation } from '../../model/types.js';

/** For each stack, so that none can push out those of another. */
const reservations_max = 500;

const expiryOf = ({ CreatedAt }: Reservation) => (Date.parse(CreatedAt) || 0) + reservation_days * 24 * 3_600_000;

/** Removes expired reservations. */
export const createReservationController: FeatureController = () => ({
  name: 'reservations',
  isPeriodic: true,
  concerns: ({ kind }) => kind === 'Reservation',

  plan(view, now) {
    const all = [...view.list('Reservation')].filter(({ ID }) => ID !== claimsVersionID);
    const valid = all.filter((one) => expiryOf(one) > now);
    const kept = new Set(
      [...Map.groupBy(valid, ({ Stack }) => Stack).values()].flatMap((own) => own.slice(-reservations_max)),
    );
    const Operations = all
      .filter((one) => !kept.has(one))
      .map(({ ID }): OperationInit => ({ Action: 'remove', Kind: 'Reservation', ID }));
    return {
      transactions: transactionsOf('reconcile', now, Operations),
      wakeAt: earliestOf(Array.from(kept, expiryOf)),
    };
  },
});
