import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { propose } from '../../api/objects/propose.js';
import { reviewChange } from '../../api/objects/review-change.js';
import type { TrashSource } from '../../api/objects/trash-source.js';
import { retryOnConflict } from '../../manager/replicated-store/optimistic-updates.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { compareCodeUnits } from '../../model/text.js';
import type { OperationInit, TrashEntry, TrashResult } from '../../model/types.js';
import { withPendingOperations } from '../../store/pending-view.js';
import type { View } from '../../store/view.js';
import { trashSources } from '../trash-sources.js';
import { entriesToPurge, entryToRestore } from './find-entries.js';

export const trashRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/trash', access: 'viewers', handle: list },
  { method: 'POST', pattern: '/shoal/trash/{id}/restore', access: 'operators', handle: restore },
  { method: 'DELETE', pattern: '/shoal/trash', access: 'operators', handle: purge, freesDisk: true },
  { method: 'DELETE', pattern: '/shoal/trash/{id}', access: 'operators', handle: purge, freesDisk: true },
];

/** The entries of all sources, as a caller sees them in one state of the cluster. */
class Trash {
  readonly #view: View;
  readonly #sourceOf: ReadonlyMap<TrashEntry, TrashSource>;
  /** The newest first. */
  readonly entries: TrashEntry[];

  constructor(view: View) {
    this.#view = view;
    this.#sourceOf = new Map(trashSources.flatMap((source) => source.list(view).map((one) => [one, source] as const)));
    this.entries = [...this.#sourceOf.keys()].reverse().sort((a, b) => compareCodeUnits(b.RemovedAt, a.RemovedAt));
  }

  /** The chosen entries by their source, in the order of the sources. */
  bySource(chosen: readonly TrashEntry[], { withCompanions = false } = {}): [TrashSource, TrashEntry[]][] {
    return trashSources.flatMap((source): [TrashSource, TrashEntry[]][] => {
      const own = chosen.flatMap((entry) => {
        if (this.#sourceOf.get(entry) === source) return entry;
        return (withCompanions && source.companionsOf?.(this.#view, entry)) || [];
      });
      return own.length > 0 ? [[source, own]] : [];
    });
  }
}

async function list(api: Api, context: RequestContext): Promise<void> {
  const { entries } = new Trash(await requireManager(api).read());
  sendJSON(context, 200, toJSON('TrashList', { Entries: entries }));
}

async function restore(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const result = await retryOnConflict(async (): Promise<TrashResult> => {
    const view = await manager.read();
    const trash = new Trash(view);
    const parts = trash.bySource([entryToRestore(trash.entries, context.params.id!)], { withCompanions: true });
    const operations: OperationInit[] = [];
    const warnings: string[] = [];
    for (const [source, entries] of parts) {
      const plan = await source.planRestore(api, context, withPendingOperations(view, operations), entries);
      operations.push(...plan.operations);
      warnings.push(...plan.warnings);
    }
    const review = reviewChange(api, context, view, operations);
    await propose(api, manager, review.operations);
    return { Entries: parts.flatMap(([, entries]) => entries), Warnings: [...warnings, ...review.warnings] };
  });
  sendJSON(context, 200, toJSON('TrashResult', result));
}

async function purge(api: Api, context: RequestContext): Promise<void> {
  const [manager, reference] = [requireManager(api), context.params.id];
  const result = await retryOnConflict(async (): Promise<TrashResult> => {
    const view = await manager.read();
    const trash = new Trash(view);
    const chosen = reference === undefined ? trash.entries : entriesToPurge(trash.entries, reference);
    const plans = trash.bySource(chosen).map(([source, entries]) => source.planPurge(view, entries));
    const operations = plans.flatMap((plan) => plan.operations);
    if (operations.length > 0) await propose(api, manager, operations);
    const kept = new Set(plans.flatMap((plan) => plan.kept ?? []));
    return { Entries: chosen.filter((one) => !kept.has(one)), Warnings: plans.flatMap((plan) => plan.warnings) };
  });
  sendJSON(context, 200, toJSON('TrashResult', result));
}
