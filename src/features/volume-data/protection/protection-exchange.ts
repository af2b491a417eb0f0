import { isDeepStrictEqual } from 'node:util';
import type {
  DispatcherContext,
  DispatcherFeature,
  FeatureSession,
} from '../../../manager/dispatcher/dispatcher-feature.js';
import { truncate } from '../../../manager/dispatcher/sessions/node-input.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { timestamp } from '../../../model/async/clock.js';
import type { FromNode, ProtectedVolumes, Task, VolumeLocation } from '../../../model/types.js';
import type { Change, Commit } from '../../../store/view.js';
import { protectedVolumes } from './protected-volumes.js';

/** The lists take a look at all tasks, so commits are batched: for at least this time, and for 1 ms per 100 tasks. */
const batch_ms_min = 50;
const relevantKinds = ['Cluster', 'Node', 'Service', 'Volume', 'VolumeChange', 'VolumeCopy', 'VolumeLocation'];

const beginsToKeep = ({ kind, before, after }: Change) =>
  (kind === 'VolumeCopy' && before === undefined) ||
  (kind === 'VolumeLocation' && (after as VolumeLocation)?.IsKept && !(before as VolumeLocation)?.IsKept);

/** Tells nodes which volumes to protect, and stores why they cannot, on any manager. */
export class ProtectionExchange implements DispatcherFeature {
  readonly #sent = new WeakMap<FeatureSession, ProtectedVolumes>();
  #isScheduled = false;
  /** Whether the lists that were sent may lack an anonymous volume, which would be removed with its container. */
  #hasNewKeptVolume = false;

  constructor(private readonly context: DispatcherContext) {}

  sessionOpened(): void {
    this.#schedule();
  }

  recordCommit({ changes }: Commit): void {
    const isRelevant = ({ kind, before, after }: Change) =>
      kind === 'Task' ? namedMountsOf(((after ?? before) as Task).Spec).length > 0 : relevantKinds.includes(kind);
    this.#hasNewKeptVolume ||= changes.some(beginsToKeep);
    if (this.#hasNewKeptVolume && changes.some((change) => this.#removesTask(change))) this.#sendChangedLists();
    else if (changes.some(isRelevant)) this.#schedule();
  }

  /** A node must get its new list before it hears of a task's removal. */
  #removesTask({ kind, before, after }: Change): boolean {
    const [was, task] = [before as Task | undefined, after as Task | undefined];
    if (kind !== 'Task' || was === undefined || was.DesiredState === 'remove') return false;
    return task ? task.DesiredState === 'remove' : !this.context.store.get('Service', was.ServiceID);
  }

  receive({ nodeID }: FeatureSession, { ProtectionReport }: FromNode): void {
    const { store, proposer, clock, log } = this.context;
    if (!ProtectionReport) return;
    const ProtectionError = truncate(ProtectionReport.Error) || undefined;
    retryOnConflict(async () => {
      const node = store.get('Node', nodeID);
      if (node === undefined || node.ProtectionError === ProtectionError) return;
      const Operations = [updateIfUnchanged('Node', { ...node, ProtectionError })];
      await proposer.propose({ Operations, Origin: 'dispatcher', Time: timestamp(clock) });
    }).catch((error) => log.debug('the state of the prune protection was not stored', { node: nodeID, error }));
  }

  #schedule(): void {
    const { store, clock } = this.context;
    if (this.#isScheduled || store.count('Volume') === 0) return;
    this.#isScheduled = true;
    clock.after(Math.max(batch_ms_min, store.count('Task') / 100), () => {
      this.#isScheduled = false;
      this.#sendChangedLists();
    });
  }

  #sendChangedLists(): void {
    const { store, sessionOf } = this.context;
    const lists = protectedVolumes(store);
    this.#hasNewKeptVolume = false;
    for (const node of store.list('Node')) {
      const session = sessionOf(node.ID);
      // Restored managers first learn what a node has: until then it keeps the list of the former ones.
      if (session === undefined || node.VolumeCheck) continue;
      const list = lists.get(node.ID) ?? { Names: [], Generations: [] };
      if (!isDeepStrictEqual(list, this.#sent.get(session))) session.send({ ProtectedVolumes: list });
      this.#sent.set(session, list);
    }
  }
}
