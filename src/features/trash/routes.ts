import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { propose } from '../../api/objects/propose.js';
import { reviewChange } from '../../api/objects/review-change.js';
import type { TrashSource } from '../../api/objects/trash-source.js';
import { retryOnConflict } from '../../manager/replicated-store/optimistic-updates.js';
import { encode } from '../../model/encoding/codec.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { compareCodeUnits } from '../../model/text.js';
import type { OperationInit, TrashEntry, TrashResult } from '../../model/types.js';
import { withPendingOperations } from '../../store/pending-view.js';
import { Store } from '../../store/store.js';
import type { View } from '../../store/view.js';
import { trashSources } from '../trash-sources.js';
import { entriesToPurge, entryToRestore } from './find-entries.js';

export const trashRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/trash', access: 'viewers', handle: list },
  { method: 'POST', pattern: '/shoal/trash/{id}/restore', access: 'operators', handle: restore },
  { method: 'DELETE', pattern: '/shoal/trash', access: 'operators', handle: purge, freesDisk: true },
  { method: 'DELETE', pattern: '/shoal/trash/{id}', access: 'operators', handle: purge, freesDisk: true },
];

/** The entries of all sources and of this machine, as a caller sees them in one state of the cluster. */
class Trash {
  readonly view: View;
  readonly #sourceOf: ReadonlyMap<TrashEntry, TrashSource>;
  /** The newest first. */
  readonly entries: TrashEntry[];

  private constructor(view: View, ofMachine: readonly TrashEntry[]) {
    this.view = view;
    this.#sourceOf = new Map(trashSources.flatMap((source) => source.list(view).map((one) => [one, source] as const)));
    this.entries = [...ofMachine, ...this.#sourceOf.keys()]
      .reverse()
      .sort((a, b) => compareCodeUnits(b.RemovedAt, a.RemovedAt));
  }

  /** A machine that is no manager has only its own entries. A worker without any tells the caller to ask a manager. */
  static async read(api: Api, { caller }: RequestContext): Promise<Trash> {
    const { backend } = api;
    const kept = caller.role === 'admin' ? ((await backend.machineTrash?.list()) ?? []) : [];
    const ofMachine = kept.map((entry) => ({ ...entry, Node: backend.machine?.hostname ?? '' }));
    const isAlone = !backend.manager() && (kept.length > 0 || backend.local().state === 'inactive');
    return new Trash(isAlone ? new Store() : await requireManager(api).read(), ofMachine);
  }

  isOfMachine(entry: TrashEntry): boolean {
    return !this.#sourceOf.has(entry);
  }

  /** The chosen entries by their source, in the order of the sources. */
  bySource(chosen: readonly TrashEntry[], { withCompanions = false } = {}): [TrashSource, TrashEntry[]][] {
    return trashSources.flatMap((source): [TrashSource, TrashEntry[]][] => {
      const own = chosen.flatMap((entry) => {
        if (this.#sourceOf.get(entry) === source) return entry;
        return (withCompanions && source.companionsOf?.(this.view, entry)) || [];
      });
      return own.length > 0 ? [[source, own]] : [];
    });
  }
}

async function list(api: Api, context: RequestContext): Promise<void> {
  const { entries } = await Trash.read(api, context);
  sendJSON(context, 200, toJSON('TrashList', { Entries: entries }));
}

async function restore(api: Api, context: RequestContext): Promise<void> {
  const result = await retryOnConflict(async (): Promise<TrashResult> => {
    const trash = await Trash.read(api, context);
    const entry = entryToRestore(trash.entries, context.params.id!);
    if (trash.isOfMachine(entry))
      return { Entries: [entry], Warnings: await api.backend.machineTrash!.restore(entry.ID) };
    const parts = trash.bySource([entry], { withCompanions: true });
    const operations: OperationInit[] = [];
    const warnings: string[] = [];
    for (const [source, entries] of parts) {
      const plan = await source.planRestore(api, context, withPendingOperations(trash.view, operations), entries);
      operations.push(...plan.operations);
      warnings.push(...plan.warnings);
    }
    const review = reviewChange(api, context, trash.view, operations);
    for (const batch of inBatches(review.operations)) await propose(api, requireManager(api), batch);
    return { Entries: parts.flatMap(([, entries]) => entries), Warnings: [...warnings, ...review.warnings] };
  });
  sendJSON(context, 200, toJSON('TrashResult', result));
}

/** Half of what an entry of Raft's log may have. */
const batch_bytes_max = 8 * 2 ** 20;

/** One batch, unless a stack has more configs and history than fit. Its services come last, so a restore that fails in between can be repeated. */
function inBatches(operations: readonly OperationInit[]): OperationInit[][] {
  const batches: OperationInit[][] = [[]];
  let [size_bytes, hasServices] = [0, false];
  for (const operation of operations) {
    const own_bytes = encode('Operation', operation).length;
    if (size_bytes > 0 && size_bytes + own_bytes > batch_bytes_max && operation.Action === 'create' && !hasServices) {
      batches.push([]);
      size_bytes = 0;
    }
    batches.at(-1)!.push(operation);
    size_bytes += own_bytes;
    hasServices ||= Boolean(operation.Service);
  }
  return batches;
}

async function purge(api: Api, context: RequestContext): Promise<void> {
  const reference = context.params.id;
  const result = await retryOnConflict(async (): Promise<TrashResult> => {
    const trash = await Trash.read(api, context);
    const chosen = reference === undefined ? trash.entries : entriesToPurge(trash.entries, reference);
    const plans = trash.bySource(chosen).map(([source, entries]) => source.planPurge(trash.view, entries));
    const operations = plans.flatMap((plan) => plan.operations);
    if (operations.length > 0) await propose(api, requireManager(api), operations);
    for (const entry of chosen) if (trash.isOfMachine(entry)) await api.backend.machineTrash!.purge(entry.ID);
    const kept = new Set(plans.flatMap((plan) => plan.kept ?? []));
    return { Entries: chosen.filter((one) => !kept.has(one)), Warnings: plans.flatMap((plan) => plan.warnings) };
  });
  sendJSON(context, 200, toJSON('TrashResult', result));
}
