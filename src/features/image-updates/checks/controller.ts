import type { Controller, ControllerInputs, ControllerPlan } from '../../../manager/controllers/controller.js';
import { transactionsOf } from '../../../manager/controllers/controller.js';
import { RunningSteps } from '../../../manager/controllers/running-steps.js';
import { earliestOf } from '../../../manager/reconcile/plan/plan.js';
import { followsImage } from '../../../model/service/image-following.js';
import { registryOf } from '../../../model/service/image-name.js';
import type { ImageCheck, OperationInit, Service } from '../../../model/types.js';
import type { Change, View } from '../../../store/view.js';
import { pauseMessage, type SessionMemory } from '../registry/session.js';
import { attemptCheck, type CheckOutcome, type ReachRegistry, registryReachOf } from './attempt.js';
import { type CheckNeed, checkNeedsOf } from './needs.js';
import { checkAfter, checkDue_ms, failingCheck, registryPauses } from './record.js';

const operations_max = 200;

export function createImageCheckController(inputs: ControllerInputs): Controller | undefined {
  const reach = registryReachOf(inputs);
  return reach && new ImageCheckController(reach);
}

/**
 * Keeps an `ImageCheck` for each question that services have, and asks when one is due. It writes to no service. A registry gets one request at a
 * time, and the next check only when the last outcome is stored: so its first 429 stops all, and one that hangs delays no other.
 */
class ImageCheckController implements Controller {
  readonly name = 'image-checks';
  readonly isPeriodic = true;
  readonly #steps = new RunningSteps<{ outcome: CheckOutcome; wait_ms?: undefined }>();
  readonly #memories = new Map<string, SessionMemory>();
  #needs: ReadonlyMap<string, CheckNeed> | undefined;
  #planned_ms = 0;
  /** While steps run it is behind by `poll_ms` at most. */
  readonly #now = () => this.#planned_ms;

  constructor(private readonly reach: ReachRegistry) {}

  concerns({ kind, before, after }: Change): boolean {
    if (kind !== 'Service') return kind === 'ImageCheck';
    const [was, is] = [before, after] as (Service | undefined)[];
    if (was?.Spec === is?.Spec && was?.RegistryAuth === is?.RegistryAuth && was?.ImageFallback === is?.ImageFallback)
      return false;
    if (!followsImage(was?.Spec?.Labels) && !followsImage(is?.Spec?.Labels)) return false;
    this.#needs = undefined;
    return true;
  }

  plan(view: View, now: number): ControllerPlan {
    this.#planned_ms = now;
    this.#needs ??= checkNeedsOf(view.list('Service'));
    const operations: OperationInit[] = [];
    for (const { id: ID, repository: Repository, formerID = '' } of this.#needs.values()) {
      if (view.get('ImageCheck', ID)) continue;
      // They are no answer, but keep their ages if the first has them too. Else no image would grow old where the login is renewed daily.
      const Images = view.get('ImageCheck', formerID)?.Images ?? [];
      operations.push({ Action: 'create', ImageCheck: { ID, Repository, Images } });
    }

    const pauses = registryPauses(view.list('ImageCheck'), now);
    const wakeTimes = [...pauses.values()];
    const busy = new Set<string>();
    const due: { check: ImageCheck; need: CheckNeed; due_ms: number }[] = [];
    for (const check of view.list('ImageCheck')) {
      const need = this.#needs.get(check.ID);
      const registry = registryOf(check.Repository);
      const change = this.#changeOf(check, need, pauses.has(registry), now);
      const same = { ID: check.ID, ExpectedVersion: check.Version?.Index ?? 0 };
      if (change === 'remove') operations.push({ Action: 'remove', Kind: 'ImageCheck', ...same });
      else if (change !== undefined) operations.push({ Action: 'update', ...same, ImageCheck: change });
      if (this.#steps.has(check.ID)) busy.add(registry);
      else if (need !== undefined && change === undefined) {
        const due_ms = checkDue_ms(check, need, now);
        if (due_ms > now) wakeTimes.push(due_ms);
        else if (!pauses.has(registry)) due.push({ check, need, due_ms });
      }
    }
    for (const { check, need } of due.sort((a, b) => a.due_ms - b.due_ms)) {
      if (!busy.has(need.registry)) this.#start(check, need);
      busy.add(need.registry);
    }

    this.#steps.keepOnly((id) => view.get('ImageCheck', id) !== undefined);
    for (const id of this.#memories.keys()) if (!this.#needs.has(id)) this.#memories.delete(id);
    if (this.#steps.areRunning) wakeTimes.push(now + RunningSteps.poll_ms);
    const Operations = operations.slice(0, operations_max);
    return { transactions: transactionsOf('reconcile', now, Operations), wakeAt: earliestOf(wakeTimes) };
  }

  #changeOf(
    check: ImageCheck,
    need: CheckNeed | undefined,
    isPaused: boolean,
    now: number,
  ): ImageCheck | 'remove' | undefined {
    if (this.#steps.isRunning(check.ID)) return undefined;
    const ended = this.#steps.outcome(check.ID, check.Version?.Index);
    if (ended !== undefined) return checkAfter(check, ended.outcome, now);
    this.#steps.settle(check.ID);
    // A pause outlasts the service whose check has met it.
    if (need === undefined) return isPaused && Date.parse(check.HeldUntil) > now ? undefined : 'remove';
    // A service that returns to an image may do so because its tag has: that takes a new answer.
    const AnsweredFor = check.AnsweredFor.filter((image) => need.presents.has(image));
    if (AnsweredFor.length < check.AnsweredFor.length) return { ...check, AnsweredFor };
    const isHeldUp = isPaused && check.Err === '' && checkDue_ms(check, need, now) <= now;
    return isHeldUp ? failingCheck(check, pauseMessage(need.registry), now) : undefined;
  }

  #start({ ID, Version, Images }: ImageCheck, need: CheckNeed): void {
    const inputs = { reach: this.reach, memory: this.#memories.getOrInsertComputed(ID, () => ({})), now: this.#now };
    this.#steps.start(ID, Version?.Index, this.#now, async () => ({
      outcome: await attemptCheck(need, Images, inputs),
    }));
  }
}
