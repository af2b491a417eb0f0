import { type Controller, type FeatureController, transactionsOf } from '../../../manager/controllers/controller.js';
import { nodeRemoval } from '../../../manager/membership/removal.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { parseConstraints, satisfies } from '../../../model/node/constraints.js';
import type { Random } from '../../../model/random.js';
import { recoveryLabels } from '../../../model/recovery.js';
import { allowPrivilegedLabel } from '../../../model/service/container-options/node-requirements.js';
import type { LostNode, Node, OperationInit, Recovery } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { creationOfChange } from '../changes/steps.js';
import { relocateDirectories } from './holds.js';
import { isStillLost, recoveryID, replacementOf, restoreProgress } from './progress.js';

/** On one node: each is a restic with the repository's index in memory. */
const restores_max = 3;

/** A dry run has no nodes that would do the work. */
export const createRecoveryController: FeatureController = ({ monotonic_ms }) => monotonic_ms && recoveryController;

/** Lets machines take the place of lost nodes as they join, restores the data there, and then removes the lost nodes. */
export const recoveryController: Controller = {
  name: 'recovery',
  concerns: ({ kind }, view) => kind !== 'VolumeWork' && view.get('Recovery', recoveryID)?.IsFinished === false,
  plan(view, now, random) {
    const recovery = view.get('Recovery', recoveryID);
    const Operations = recovery?.IsFinished === false ? nextStep(view, recovery, now, random) : [];
    if (Operations.length === 0) return { transactions: [] };
    return { transactions: transactionsOf('reconcile', now, Operations), wakeAt: now };
  },
};

/** One at a time: each restore is placed with the others in view. */
export function nextStep(view: View, recovery: Recovery, now: number, random: Random): OperationInit[] {
  const { Nodes, Data } = recovery;
  const update = (fields: Partial<Recovery>) => updateIfUnchanged('Recovery', { ...recovery, ...fields });
  for (const [at, lost] of Nodes.entries()) {
    const node = lost.IsReplaced ? undefined : replacementOf(view, lost);
    if (node)
      return [labelReplacement(view, lost, node), update({ Nodes: Nodes.with(at, { ...lost, IsReplaced: true }) })];
  }
  const running = changesUnderWay(view);
  for (const [at, data] of Data.entries()) {
    const { next } = restoreProgress(view, recovery, data, now, random);
    if (next && running.filter(({ ToNodeID }) => ToNodeID === next.ToNodeID).length < restores_max)
      return [...creationOfChange(view, next), update({ Data: Data.with(at, { ...data, ChangeID: next.ID }) })];
  }
  const relocations = relocateDirectories(view, recovery);
  if (relocations.length > 0) return relocations;
  const replaced = Nodes.filter(
    ({ ID, IsReplaced }) => IsReplaced && !Data.some((data) => data.NodeID === ID && isStillLost(view, data)),
  );
  const obsolete = replaced.map(({ ID }) => view.get('Node', ID)).find((node) => node?.Status?.State === 'down');
  if (obsolete) return nodeRemoval(view, obsolete, new Date(now).toISOString());
  return replaced.length === Nodes.length ? [update({ IsFinished: true })] : [];
}

/** Services keep their constraints, so that stack files deploy unchanged. */
function labelReplacement(view: View, lost: LostNode, node: Node): OperationInit {
  const { matches } = recoveryLabels;
  const Labels = { ...node.Spec?.Labels };
  const unmet = lost.Constraints.filter((text) => !satisfies(node, parseConstraints([text])));
  if (unmet.length > 0) Labels[matches.name] = [...(matches.read(Labels) ?? []), ...unmet].join();
  const allowance = view.get('Node', lost.ID)?.Spec?.Labels[allowPrivilegedLabel.name];
  if (allowance !== undefined) Labels[allowPrivilegedLabel.name] ??= allowance;
  return updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec, Labels } });
}
