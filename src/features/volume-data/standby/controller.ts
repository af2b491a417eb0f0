import type { Controller, ControllerPlan, FeatureController } from '../../../manager/controllers/controller.js';
import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { standbysIn } from '../../../manager/volumes/standby.js';
import type { Random } from '../../../model/random.js';
import type { VolumeWork } from '../../../model/types.js';
import type { Change, View } from '../../../store/view.js';
import type { Planning } from './planning.js';
import { SourceGroups } from './source-groups.js';
import { keepsIn } from './standby-objects.js';
import { noteOnStandbys, tendSource } from './tend-source.js';

/** Between two searches for a node that have found none. */
const search_ms = 10_000;

/** A dry run has no nodes that would do the work. */
export const createStandbyController: FeatureController = ({ monotonic_ms }) =>
  monotonic_ms && new StandbyController(monotonic_ms);

/** Keeps recent copies of the volumes of services that ask for them, on other nodes. */
class StandbyController implements Controller {
  readonly name = 'standby copies';
  readonly isPeriodic = true;
  readonly #groups = new SourceGroups();
  /** Since when each condition has held, by the monotonic clock. */
  #since = new Map<string, number>();
  /** By the key of a group: when a node may be looked for again. */
  readonly #nextSearch = new Map<string, number>();
  #isIdle = false;

  constructor(private readonly monotonic_ms: () => number) {}

  concerns(change: Change, view: View): boolean {
    const { kind, before, after } = change;
    if (kind === 'VolumeWork') return ['keep', 'set-aside'].includes(((after ?? before) as VolumeWork).Action);
    if (kind === 'Node' || kind === 'VolumeChange' || kind === 'Cluster') return !this.#isIdle;
    return this.#groups.note(change, view);
  }

  plan(view: View, now: number, random: Random): ControllerPlan {
    const keeps = keepsIn(view);
    const nodeIDs = new Set([...this.#groups.nodeIDs(view), ...keeps.map(({ NodeID }) => NodeID)]);
    nodeIDs.delete('');
    this.#isIdle = nodeIDs.size === 0;
    const waits: number[] = [];
    const isOver = (left_ms: number) => {
      if (left_ms > 0) waits.push(left_ms);
      return left_ms <= 0;
    };
    const [monotonic_ms, known] = [this.monotonic_ms(), this.#since];
    const since = new Map<string, number>();
    for (const [key, at_ms] of this.#nextSearch) if (at_ms <= monotonic_ms) this.#nextSearch.delete(key);
    let hasOrdered = false;
    const planning: Planning = {
      view,
      now,
      random,
      keeps,
      standbys: standbysIn(view),
      changes: changesUnderWay(view),
      hasPassed: (wait_ms, time) => Date.parse(time) > now + wait_ms || isOver(Date.parse(time) + wait_ms - now),
      hasLasted(wait_ms, condition) {
        since.set(condition, known.get(condition) ?? monotonic_ms);
        return isOver(since.get(condition)! + wait_ms - monotonic_ms);
      },
      maySearch: (key) => !hasOrdered && isOver((this.#nextSearch.get(key) ?? monotonic_ms) - monotonic_ms),
      searched: (key, outcome) => {
        if (outcome === 'found') hasOrdered = true;
        else {
          this.#nextSearch.set(key, monotonic_ms + search_ms);
          waits.push(search_ms);
        }
      },
    };
    const forSources = (step: typeof tendSource) =>
      [...nodeIDs].flatMap((id) => step(planning, id, this.#groups.on(view, id)));
    const noted = forSources(noteOnStandbys);
    const Operations = noted.length > 0 ? noted : forSources(tendSource);
    // A plan that writes something has not asked everything.
    this.#since = Operations.length > 0 ? new Map([...known, ...since]) : since;
    if (Operations.length > 0)
      return { transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }], wakeAt: now };
    return { transactions: [], wakeAt: waits.length > 0 ? now + Math.ceil(Math.min(...waits)) : undefined };
  }
}
