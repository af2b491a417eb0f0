import { judgeSpec } from '../../../manager/status/spec-outcome.js';
import { newID } from '../../../model/ids.js';
import { scheduleOf } from '../../../model/service/schedule.js';
import type { Deployment, OperationInit, StackHistory } from '../../../model/types.js';
import { type View, wholeView } from '../../../store/view.js';
import type { Rehearsal } from '../deploy/rehearsal.js';
import { objectsOfStack } from '../stack-objects.js';
import { servicesChangedSince } from './differences.js';
import { contentOf, deploymentsOf, entries_max, newEntry, removeEntry, userDeploymentsOf } from './entries.js';
import { lastWorking, rollbackCandidates } from './rollback-target.js';
import { currentOf } from './summary.js';

/**
 * Records a stack that has no history as it was found, so that its first deployment can be rolled back too.
 * Call it before the steps: they remove the versions of secrets and configs that no entry names.
 */
export function recordAsFound(rehearsal: Rehearsal, stack: string): OperationInit[] {
  const { before, api } = rehearsal;
  if (userDeploymentsOf(before, stack).length > 0) return [];
  const services = objectsOfStack(before, 'Service', stack);
  if (services.length === 0) return [];
  const entry = newEntry(before, stack, newID(api.random), { Content: contentOf(before, stack) });
  const found = services.flatMap((service) =>
    scheduleOf(service) ? [] : judgeSpec({ view: before, service, now_ms: api.clock.now() }),
  );
  const { state, message = '' } = found.find(({ state }) => state === 'failed') ??
    found.find(({ state }) => state === 'pending') ?? { state: 'succeeded' as const };
  const Deployment = {
    ...entry,
    Outcome: { State: state === 'pending' ? ('unknown' as const) : state, Message: message },
  };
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
  const { store, api } = rehearsal;
  const steps = Steps.map((step) => ({ ...step, Changes: [] }));
  const entry = newEntry(store, stack, api.deploymentID!, {
    ...fields,
    Steps: steps,
    Content: contentOf(store, stack),
  });
  const operations: OperationInit[] = [{ Action: 'create', ID: entry.ID, Deployment: entry }];
  rehearsal.apply(operations);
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
  const last = whole.get('Deployment', currentOf(userDeploymentsOf(view, stack))?.ID ?? '');
  const ChangedServices = last ? servicesChangedSince(whole, last) : [];
  return { Deployments, ChangedServices };
}
