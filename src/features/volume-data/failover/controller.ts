import type { Controller, ControllerPlan, FeatureController } from '../../../manager/controllers/controller.js';
import { checkNodeState } from '../../../manager/replicated-store/optimistic-updates.js';
import type { Random } from '../../../model/random.js';
import type { Node } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { Change, View } from '../../../store/view.js';
import { creationOfChange } from '../changes/steps.js';
import { automaticPromotion, lostSources, lostVolumes } from './lost-volumes.js';

/** While volumes are lost: what keeps a copy from being promoted may be anything that placement looks at. */
const look_ms = 2_000;

/** A dry run has no nodes that would do the work. */
export const createFailoverController: FeatureController = ({ monotonic_ms }) => monotonic_ms && controller;

/** Promotes copies of the volumes of lost nodes, where a label asks for that. */
const controller: Controller = { name: 'failover', concerns, plan };

function concerns({ kind, before, after }: Change, view: View): boolean {
  if (view.count('VolumeCopy') === 0) return false;
  if (kind === 'Node')
    return (before as Node | undefined)?.Status?.State !== (after as Node | undefined)?.Status?.State;
  return kind === 'Lease' || kind === 'VolumeChange' || kind === 'Service';
}

function plan(view: View, now: number, random: Random): ControllerPlan {
  for (const { maxLoss_ms, ...lost } of lostVolumes(view)) {
    const change =
      maxLoss_ms === undefined ? undefined : automaticPromotion(view, { ...lost, maxLoss_ms }, now, random);
    if (typeof change !== 'object') continue;
    const Operations = [
      { ...checkNodeState(lost.node), ExpectedVersion: lost.node.Version?.Index ?? 0 },
      ...creationOfChange(view, change),
    ];
    const details = {
      volumes: volumeNamesOf(change),
      from: change.FromNodeID,
      to: change.ToNodeID,
      state: change.StateAt,
    };
    return {
      transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }],
      wakeAt: now,
      outcome: { message: 'promoting a copy of the volumes of a lost node', details },
    };
  }
  return { transactions: [], wakeAt: lostSources(view).length > 0 ? now + look_ms : undefined };
}
