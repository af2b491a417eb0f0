import { complete } from '../../../model/encoding/codec.js';
import type { Random } from '../../../model/random.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { OperationInit, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { objectsOfStack } from '../stack-objects.js';
import { contentOf, deploymentsOf, entries_max, newEntry, removeEntry } from './entries.js';
import { automaticAuthor, isImageUpdate } from './summary.js';

/** What adds the leader's image updates to the histories of their stacks, in the transaction that stores the `updated` services. */
export function recordImageUpdates(view: View, updated: readonly Service[], random: Random): OperationInit[] {
  const stacks = new Set(updated.map(stackOf).filter((stack) => stack !== ''));
  return [...stacks].flatMap((stack) => {
    const own = updated.filter((service) => stackOf(service) === stack);
    const Steps = own.map(({ ID, Spec }) => {
      const { Image } = Spec!.TaskTemplate!.ContainerSpec!;
      return complete('DeployStep', { Kind: 'service', Name: Spec!.Name, Action: 'update', ID, Image });
    });
    const services = objectsOfStack(view, 'Service', stack).map((one) => own.find(({ ID }) => ID === one.ID) ?? one);
    const Content = contentOf(view, stack, services);
    const Deployment = newEntry(view, stack, random, { Author: automaticAuthor, Steps, Content });
    const expired = [...deploymentsOf(view, stack).filter(isImageUpdate), Deployment].slice(0, -entries_max);
    return [{ Action: 'create', ID: Deployment.ID, Deployment }, ...expired.map(removeEntry)];
  });
}
