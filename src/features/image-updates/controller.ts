import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { transactionsOf } from '../../manager/controllers/controller.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { updatedService } from '../../manager/services/write-service.js';
import type { Random } from '../../model/random.js';
import { asBackgroundWrite } from '../../model/service/background-writes.js';
import { followsImage } from '../../model/service/image-following.js';
import type { OperationInit, Service, Task } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { recordFailedRun, recordImageUpdates } from '../stacks/history/image-updates.js';
import { findingsOf } from './checks/findings.js';
import { followedImageOf } from './followed-image.js';
import { followPolicyOf } from './labels.js';
import { afterFailedFirstRun, awaitsTrialRun } from './scheduled-trial.js';
import { withImageNamed } from './spec-image.js';
import { type ImageVerdict, type ImageVerdictCode, imageVerdictOf } from './verdict.js';

/** In one entry of Raft's log. */
const operations_max = 100;

/** None in a dry run: a newer image does not follow from its change. */
export const createImageUpdateController: FeatureController = ({ upToDate }) =>
  upToDate ? undefined : new ImageUpdateController();

/** Begins the updates that verdicts call for, and the backups before them. It also rolls back those of scheduled jobs. */
class ImageUpdateController implements Controller {
  readonly name = 'image updates';
  readonly isPeriodic = true;
  /** The services whose update, or its outcome, waits for something else than a time. */
  #waiting = new Set<string>();

  concerns({ kind, before, after }: Change): boolean {
    if (kind === 'Service')
      return [before, after].some((one) => followsImage((one as Service | undefined)?.Spec?.Labels));
    if (kind === 'Task') return this.#waiting.has(((after ?? before) as Task).ServiceID);
    return (
      kind === 'ImageCheck' ||
      (this.#waiting.size > 0 && ['VolumeBackup', 'VolumeChange', 'Node', 'Cluster'].includes(kind))
    );
  }

  plan(view: View, now: number, random: Random): ControllerPlan {
    this.#waiting = new Set();
    const Operations: OperationInit[] = [];
    const [times, services]: [number[], string[]] = [[], []];
    const updated: Service[] = [];
    for (const service of view.list('Service')) {
      if (Operations.length >= operations_max) break;
      if (followPolicyOf(service.Spec) === undefined) continue;
      const rolledBack = afterFailedFirstRun(view, service, now);
      if (rolledBack !== undefined) {
        Operations.push(updateIfUnchanged('Service', rolledBack), ...recordFailedRun(view, rolledBack));
        continue;
      }
      const verdict = imageVerdictOf(view, service, findingsOf(view, service), now)!;
      if (verdict.code === 'busy' || awaitsBackups(verdict) || awaitsTrialRun(view, service))
        this.#waiting.add(service.ID);
      if (verdict.changesAt_ms !== undefined) times.push(verdict.changesAt_ms);
      if (verdict.code === 'due') services.push(`${service.Spec?.Name}=${verdict.candidate?.image}`);
      Operations.push(...operationsFor(view, service, verdict, now));
      if (verdict.code === 'due') updated.push(Operations.at(-1)!.Service as Service);
    }
    Operations.push(...recordImageUpdates(view, updated, random));
    if (Operations.length === 0) return { transactions: [], wakeAt: earliestOf(times) };
    return {
      transactions: transactionsOf('reconcile', now, Operations),
      ...(services.length > 0 && { outcome: { message: 'updating services to newer images', details: { services } } }),
      wakeAt: now,
    };
  }
}

const awaitsBackups = ({ code }: ImageVerdict) => code === 'backing-up' || code === 'backup-failed';
/** The verdicts that do not end a wait for a backup that fits into the window. */
const mayBeLate: readonly ImageVerdictCode[] = ['backing-up', 'backup-failed', 'busy', 'check-failed', 'unchecked'];

function operationsFor(view: View, service: Service, verdict: ImageVerdict, now: number): OperationInit[] {
  if (verdict.code === 'due') {
    const given = withImageNamed(service.Spec!, verdict.candidate!.image); // with its digest, so it needs no pin
    return [updateIfUnchanged('Service', updatedService({ view, now, before: service, given, isAutomatic: true }))];
  }
  const [state, At] = [followedImageOf(service), new Date(now).toISOString()];
  // Whatever else holds the update makes the backups so far too old. A time in the future is from a wrong clock.
  const BackupsFrom = !awaitsBackups(verdict) ? '' : Date.parse(state.BackupsFrom) <= now ? state.BackupsFrom : At;
  const HasMissedWindow = verdict.code === 'backup-late' || (state.HasMissedWindow && mayBeLate.includes(verdict.code));
  const isSame = BackupsFrom === state.BackupsFrom && HasMissedWindow === state.HasMissedWindow;
  const noted = asBackgroundWrite({ ...service, FollowedImage: { ...state, BackupsFrom, HasMissedWindow } }, At);
  return [...(isSame ? [] : [updateIfUnchanged('Service', noted)]), ...(verdict.operations ?? [])];
}
