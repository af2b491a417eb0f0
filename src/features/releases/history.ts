import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { hasNewTaskSpec, outcomeOf } from '../../model/service/release.js';
import type { Deployment, OperationInit, Release } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { deploymentsOf, specIn } from '../stacks/history/entries.js';

/** Writes the outcome of the release to the history. Notifications rely on an entry being written only with a new outcome. */
export function recordOutcome(view: View, release: Release): OperationInit[] {
  const [entry, Outcome] = [view.get('Deployment', release.ID), outcomeOf(release)];
  if (entry === undefined || entry.Outcome?.State === Outcome.State) return [];
  const entries = [entry, ...(Outcome.State === 'failed' ? othersWithVersionAtFault(view, entry, release) : [])];
  return entries.map((one) => updateIfUnchanged('Deployment', { ...one, Outcome }));
}

/** The deployments right before and after it that have that version too. No rollback must lead to them. */
function othersWithVersionAtFault(view: View, entry: Deployment, { Stack, Fault }: Release): Deployment[] {
  const culprit = view.get('Service', Fault?.ServiceID ?? '');
  if (culprit?.OpenRelease?.ID !== entry.ID || !hasNewTaskSpec(culprit)) return [];
  const versionIn = (one: Deployment) => specIn(one, culprit.Spec!.Name)?.TaskTemplate;
  const all = deploymentsOf(view, Stack);
  const differing = all.filter((one) => !isDeepStrictEqual(versionIn(one), versionIn(entry)));
  const isBeside = ({ Number: at }: Deployment) =>
    differing.every(({ Number: other }) => other < at === other < entry.Number);
  return all.filter(
    (one) => one.ID !== entry.ID && one.Outcome?.State === 'succeeded' && !differing.includes(one) && isBeside(one),
  );
}
