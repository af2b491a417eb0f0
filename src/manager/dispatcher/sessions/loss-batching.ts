import { silencePeriod_ms } from '../../../model/node/mass-silence.js';
import type { Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

/** In heartbeat periods. When the first of the nodes behind a network partition has missed three, the others have missed two. */
const lateAfter = 1.5;
const waitAtMost = 1.5;

/**
 * Delays marking nodes as down while most of the cluster is about to follow. Otherwise the tasks of the first ones would all be replaced before the leader can
 * see a mass silence.
 */
export class LossBatching {
  #waitingSince_ms: number | undefined;

  constructor(
    private readonly options: { store: View; heartbeat_ms(): number; sessions(): Iterable<{ silent_ms: number }> },
  ) {}

  /** Those of the lost nodes that are to be marked now: all or none. */
  due(lost: readonly Node[], now_ms: number): readonly Node[] {
    if (lost.length === 0) {
      this.#waitingSince_ms = undefined;
      return lost;
    }
    this.#waitingSince_ms ??= now_ms;
    const mayWait = now_ms - this.#waitingSince_ms < waitAtMost * this.options.heartbeat_ms();
    return mayWait && this.#areMostAboutToFollow(lost.length) ? [] : lost;
  }

  #areMostAboutToFollow(lost: number): boolean {
    const { options } = this;
    if (silencePeriod_ms(options.store.cluster()) === 0) return false;
    const late_ms = lateAfter * options.heartbeat_ms();
    const late = [...options.sessions()].filter(({ silent_ms }) => silent_ms > late_ms).length;
    if (late === 0) return false;
    return 2 * (lost + late) > [...options.store.list('Node')].filter(({ Status }) => Status?.State === 'ready').length;
  }
}
