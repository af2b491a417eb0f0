import type { Mutant } from '../mutants.js';

/** One for each rule of docs/reference/releases.md. */
export const releaseMutants: readonly Mutant[] = [
  {
    name: 'rule 1: only the service at fault goes back',
    file: 'features/releases/advance.js',
    find: '!goBack(plan, plan.members)',
    replace: '!goBack(plan, plan.suspects(plan.release.Fault))',
  },
  {
    name: 'rule 2: a replica restarts as the version of the paused update',
    seed: 4,
    file: 'manager/reconcile/restarts/last-working.js',
    find: 'if (!model || !replaced)',
    replace: 'if (true)',
  },
  {
    name: 'rule 3: the previous version need not prove itself',
    file: 'features/releases/advance.js',
    find: "tried.length > 0 ? comparePrevious(plan, tried) : 'better'",
    replace: "'better'",
  },
  {
    name: 'rule 4: changed data does not block a rollback',
    seed: 2,
    file: 'features/releases/going-back.js',
    find: "verdicts.get(ID) === 'changed'",
    replace: 'false',
  },
  {
    name: 'rule 5: the next release interrupts a running job',
    seed: 3,
    file: 'manager/reconcile/slots/scheduled-runs.js',
    find: '!isUnfinishedRun(reconciler.nodes, task)',
    replace: 'true',
  },
  {
    name: 'rule 6: an unchanged service with data gets the newer image of its tag',
    file: 'features/stacks/deploy/decide.js',
    find: 'keptImages.size > 0',
    replace: 'false',
  },
  {
    name: 'rule 7: a container that exits with 0 is restarted',
    file: 'model/service/release-jobs.js',
    find: "service.Release ? 'on-failure' : 'any'",
    replace: "'any'",
  },
  {
    name: 'rule 8: a task without evidence counts at once',
    file: 'model/service/release.js',
    find: 'withoutEvidence_ms = 2_000',
    replace: 'withoutEvidence_ms = 0',
  },
  {
    name: 'rule 8: the history keeps its first outcome',
    file: 'features/releases/history.js',
    find: 'entry.Outcome?.State === Outcome.State',
    replace: "entry.Outcome?.State !== 'pending'",
  },
];
