import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { Deployment, OperationInit, StackHistory } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import type { Rehearsal } from '../deploy/rehearsal.js';
import { objectsOfStack } from '../stack-objects.js';
import { servicesChangedSince } from './differences.js';
import { contentOf, deploymentsOf, entries_max, newEntry, removeEntry } from './entries.js';
import { finalOutcome, findAlreadyBroken } from './outcomes.js';
import { lastWorking, rollbackCandidates } from './rollback-target.js';
import { isImageUpdate } from './summary.js';
import { userDeploymentsOf } from './user-deployments.js';

/**
 * Records a stack that has no history as it was found, so that its first deployment can be rolled back too.
 * Call it before the steps: they remove the versions of secrets and configs that no entry names.
 */
export function recordAsFound(rehearsal: Rehearsal, stack: string): OperationInit[] {
  const { before, api } = rehearsal;
  if (userDeploymentsOf(before, stack).length > 0) return [];
  if (objectsOfStack(before, 'Service', stack).length === 0) return [];
  const entry = newEntry(before, stack, api.random, { Content: contentOf(before, stack) });
  const Deployment = { ...entry, Outcome: finalOutcome(before, entry, api.clock.now()) };
  const operations: OperationInit[] = [{ Action: 'create', ID: entry.ID, Deployment }];
  rehearsal.apply(operations);
  return operations;
}

/** Records the stack as the rehearsal has left it. */
export function recordDeployment(
  rehearsal: Rehearsal,
  stack: string,
  { Steps, ...fields }: Pick<Deployment, 'Steps' | 'RolledBackTo' | 'RequestID' | 'Author' | 'Source'>,
): { number: number; operations: OperationInit[] } {
  const { before, store, api } = rehearsal;
  const operations: OperationInit[] = [];
  const write = (operation: OperationInit) => {
    rehearsal.apply([operation]);
    operations.push(operation);
  };
  const last = userDeploymentsOf(before, stack).at(-1);
  // In this transaction, since the services that tell the outcome change with it.
  if (last?.Outcome) {
    const Outcome = finalOutcome(before, last, api.clock.now());
    const check = { Action: 'check', Kind: 'Deployment', ID: last.ID, ExpectedVersion: last.Version!.Index };
    // Notifications rely on an entry being written only with a new outcome.
    write(Outcome === last.Outcome ? check : updateIfUnchanged('Deployment', { ...last, Outcome }));
  }
  const steps = Steps.map((step) => ({ ...step, Changes: [] }));
  const previous = userDeploymentsOf(store, stack).at(-1); // with the outcome just written
  const AlreadyBroken = findAlreadyBroken(before, previous, Steps, api.clock.now());
  const entry = newEntry(store, stack, api.random, {
    ...fields,
    AlreadyBroken,
    Steps: steps,
    Content: contentOf(store, stack),
  });
  write({ Action: 'create', ID: entry.ID, Deployment: entry });
  return { number: entry.Number, operations: [...operations, ...expiredDeployments(store, stack).map(removeEntry)] };
}

/** Neither failures nor repeated runs of jobs push out what a rollback needs. */
function expiredDeployments(view: View, stack: string): Deployment[] {
  const all = userDeploymentsOf(view, stack);
  if (all.length <= entries_max) return [];
  const needed = [
    all.findLast(({ Outcome }) => Outcome?.State === 'succeeded'),
    lastWorking(rollbackCandidates(view, all)),
  ];
  return all.slice(0, -entries_max).filter((one) => !needed.includes(one));
}

/** Warnings are for whom they were given. */
export function shownHistory(view: View, stack: string): StackHistory {
  const Deployments = deploymentsOf(view, stack).map((deployment) => ({
    ...deployment,
    Outcome: deployment.Outcome ?? { State: 'unknown', Message: '' },
    Steps: deployment.Steps.filter(({ Action }) => Action !== 'none').map((step) => ({ ...step, Warnings: [] })),
  }));
  const whole = wholeView(view); // what is covered for the caller would differ
  const last = whole.get('Deployment', Deployments.findLast((one) => !isImageUpdate(one))?.ID ?? '');
  const ChangedServices = last ? servicesChangedSince(whole, last) : [];
  return { Deployments, ChangedServices };
}
