import type { Controller, ControllerPlan, FeatureController } from '../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { LoadSource } from '../../../manager/usage/service-load.js';
import { asBackgroundWrite } from '../../../model/service/background-writes.js';
import { openReleaseOf } from '../../../model/service/release.js';
import type { Service, Task } from '../../../model/types.js';
import type { Change, View } from '../../../store/view.js';
import { withProbedBackends } from './frontends.js';
import { isDormant, ReleaseObservation } from './observation.js';
import { sample_ms } from './request-samples.js';

/** The services of a large stack share Raft entries. The rest follow in later plans. */
const writes_max = 50;

/** None in a dry run, where no release fails. */
export const createReleaseWatchController: FeatureController = ({ load }) => load && new WatchController(load);

/** Watches open releases for crashes and failed requests, and fails or settles them. */
class WatchController implements Controller {
  readonly name = 'release watch';
  readonly isPeriodic = true;
  readonly #load: LoadSource;
  /** By service; none for a dormant release. */
  #observations = new Map<string, ReleaseObservation>();
  #nextRound_ms = 0;

  constructor(load: LoadSource) {
    this.#load = load;
  }

  concerns({ kind, before, after }: Change, view: View): boolean {
    if (after === undefined || (kind !== 'Service' && (kind !== 'Task' || before !== undefined))) return false;
    const service = kind === 'Task' ? view.get('Service', (after as Task).ServiceID) : (after as Service);
    return !!service && !!openReleaseOf(service) && !this.#observations.get(service.ID)?.isOf(service);
  }

  plan(view: View, now: number): ControllerPlan {
    const [known, isDue] = [this.#observations, now >= this.#nextRound_ms];
    if (isDue) this.#nextRound_ms = now + sample_ms;
    this.#observations = new Map();
    const changed: Service[] = [];
    const backends = new Map<string, Service[]>();
    for (const service of view.list('Service')) {
      if (!openReleaseOf(service) || isDormant(view, service)) continue;
      const [of, last] = [{ view, service, now_ms: now }, known.get(service.ID)];
      const observation = last?.isOf(service) ? last : new ReleaseObservation(of, this.#load);
      this.#observations.set(service.ID, observation);
      for (const id of observation.frontendIDs) backends.getOrInsert(id, []).push(service);
      const next = isDue || observation !== last ? observation.advance(of) : undefined;
      if (next?.Release?.State === 'failing') changed.unshift(next);
      else if (next) changed.push(next);
    }
    for (const service of view.list('Service')) {
      const next = withProbedBackends(view, service, backends.get(service.ID) ?? []);
      if (next && !changed.some(({ ID }) => ID === next.ID))
        changed.push(asBackgroundWrite(next, new Date(now).toISOString()));
    }
    const Operations = changed.slice(0, writes_max).map((service) => updateIfUnchanged('Service', service));
    return {
      transactions: changed.length > 0 ? [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }] : [],
      wakeAt: this.#observations.size + changed.length > 0 ? this.#nextRound_ms : undefined,
    };
  }
}
