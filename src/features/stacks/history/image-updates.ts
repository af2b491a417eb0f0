import { complete } from '../../../model/encoding/codec.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { OperationInit, Service } from '../../../model/types.js';
import { withPendingOperations } from '../../../store/pending-view.js';
import type { View } from '../../../store/view.js';
import { objectsOfStack } from '../stack-objects.js';
import { contentOf, deploymentsOf, entries_max, newEntry, removeEntry } from './entries.js';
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
