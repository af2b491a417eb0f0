import type { Mutant } from '../../mutants.js';

const [advance, endings, copies, send] = ['changes/advance', 'changes/endings', 'changes/old-copies', 'work/send'].map(
  (name) => `features/volume-data/${name}.js`,
) as [string, string, string, string];
const slots = 'manager/reconcile/placement/volume-changes.js';

// `npm run simulate:mutants -- volume-moves`
export const volumeMoveMutants: readonly Mutant[] = [
  {
    name: 'a move without a last pass',
    file: send,
    find: '() => passes.make({ isLast: true, commits: true })',
    replace: '() => transfer.commit()',
  },
  {
    name: 'a place that changes before the copy is installed',
    file: advance,
    find: "stateOf(move, 'install') === 'done'",
    replace: 'true',
  },
  {
    name: 'a successor that starts during the move',
    file: 'manager/reconcile/reconcile-service.js',
    find: '!slot.awaitsAdoption && !held.has(slot)',
    replace: '!slot.awaitsAdoption',
  },
  {
    name: 'a successor that outlives a failed move',
    file: slots,
    find: "change === undefined || change.Phase === 'failed'",
    replace: 'false',
  },
  {
    name: 'a failed drain that leaves the task without a node',
    file: endings,
    find: "Phase: 'failed', Error: why",
    replace: "Phase: 'failed', Error: why, DefersDrain: false",
  },
  {
    name: 'old data that keeps its name',
    file: endings,
    find: 'NodeID, IsInPlace: true',
    replace: 'NodeID, IsInPlace: false',
  },
  { name: 'an old copy that goes at once', file: copies, find: 'IsDiscarded || !HadData', replace: 'true' },
  { name: 'an old copy that stays for ever', file: copies, find: "ExpiresAt !== '' &&", replace: 'false &&' },
];

// `npm run simulate:mutants -- volume-neighbours`
export const neighbourMutants: readonly Mutant[] = [
  {
    name: 'a move that does not record the new place',
    file: endings,
    find: 'nodeID: ToNodeID',
    replace: 'nodeID: FromNodeID',
  },
  {
    name: 'a sidecar that stays away from a drained node',
    seed: 22,
    file: 'manager/reconcile/placement/shared-namespaces.js',
    find: 'mayUseItsNode(reconciler.context, task)',
    replace: "reconciler.nodes.condition(task.NodeID) === 'usable'",
  },
];
