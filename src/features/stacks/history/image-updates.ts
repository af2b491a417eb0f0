import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../model/encoding/codec.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { DeploymentOutcome, OperationInit, Service } from '../../../model/types.js';
import { withPendingOperations } from '../../../store/pending-view.js';
import type { View } from '../../../store/view.js';
import { objectsOfStack } from '../stack-objects.js';
import { contentOf, deploymentsOf, entries_max, newEntry, removeEntry, specIn } from './entries.js';
import { automaticAuthor, isImageUpdate } from './summary.js';

/** What adds the leader's image updates to the histories of their stacks, in the transaction that stores the `updated` services. */
export function recordImageUpdates(view: View, updated: readonly Service[], random: Random): OperationInit[] {
  const operations: OperationInit[] = [];
  const byID = new Map(updated.map((one) => [one.ID, one]));
  for (const service of updated.filter(stackOf)) {
    const [{ ID, Spec, OpenRelease }, stack] = [service, stackOf(service)];
    const { Image } = Spec!.TaskTemplate!.ContainerSpec!;
    const Steps = [complete('DeployStep', { Kind: 'service', Name: Spec!.Name, Action: 'update', ID, Image })];
    const services = objectsOfStack(view, 'Service', stack).map((one) => byID.get(one.ID) ?? one);
    const fields = { Author: automaticAuthor, Steps, Content: contentOf(view, stack, services) };
    const pending = withPendingOperations(view, operations);
    const Deployment = newEntry(pending, stack, OpenRelease?.ID ?? newID(random), fields);
    const expired = [...deploymentsOf(pending, stack).filter(isImageUpdate), Deployment].slice(0, -entries_max);
    operations.push({ Action: 'create', ID: Deployment.ID, Deployment }, ...expired.map(removeEntry));
  }
  return operations;
}

/** Of the image update of a scheduled job, whose release has ended long before the run that tries the image. */
export const outcomeOfFailedRun = (job: string): DeploymentOutcome => ({
  State: 'failed',
  Message: `rolled back: ${job}: the first run with its image has failed`,
  IsRolledBack: true,
});

/** Gives that outcome to the updates that the job has lost. `job`: with the image that it has gone back to. */
export function recordFailedRun(view: View, job: Service): OperationInit[] {
  const { Name, TaskTemplate } = job.Spec!;
  const entries = deploymentsOf(view, stackOf(job));
  const restored = entries.findLastIndex(
    (one) => specIn(one, Name)?.TaskTemplate?.ContainerSpec?.Image === TaskTemplate!.ContainerSpec!.Image,
  );
  const updates = entries.slice(restored + 1).filter((one) => isImageUpdate(one) && one.Steps[0]!.ID === job.ID);
  // If no entry has that image, older updates may have worked.
  const undone = restored < 0 ? updates.slice(-1) : updates;
  return undone.map((one) => updateIfUnchanged('Deployment', { ...one, Outcome: outcomeOfFailedRun(Name) }));
}
