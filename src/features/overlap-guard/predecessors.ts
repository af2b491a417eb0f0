import { reason } from '../../model/reasons/reasons.js';
import { composeLabels } from '../../model/service/compose-labels.js';
import { takeoverLabel } from '../../model/service/import-hold.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { stackServiceName } from '../../model/service/stack-service-name.js';
import type { Reason, Task } from '../../model/types.js';
import { baseNameOf, haveSameImage } from '../../model/volume/overlap.js';
import { labelNames } from '../../worker/container/labels.js';
import type { ContainerMount, ListedContainer } from '../../worker/engine/container.js';

export interface DataUser {
  container: ListedContainer;
  mount: ContainerMount;
}

export const isUnmanaged = ({ labels }: Pick<ListedContainer, 'labels'>): boolean =>
  labels[labelNames.specHash] === undefined;

/** A takeover from Docker Swarm knows each service's counterpart, and its order would deadlock with further waits. */
export const guardsAllPredecessors = (task: Task): boolean =>
  Boolean(task.ExclusivePaths) && task.ServiceLabels[takeoverLabel] === undefined;

/**
 * Whether a container that shares data with the task is an earlier instance of its service. A backup tool or a file browser shares data on
 * purpose, and differs in both its name and its program.
 */
export function isPredecessor(task: Task, own: DataUser, other: DataUser): boolean {
  const { labels, image, command } = other.container;
  const [stack, key] = [task.ServiceLabels[stackLabel], serviceKeyOf(other.container)];
  if (labels[labelNames.serviceName] === task.ServiceName) return true;
  if (!isUnmanaged(other.container)) return guardsAllPredecessors(task) && isRenamed(own, other);
  if (stackServiceName(labels[composeLabels.project] ?? '', key) === task.ServiceName) return true;
  if (!guardsAllPredecessors(task)) return false;
  const hasSameImage = baseNameOf(image) === baseNameOf(task.Spec?.ContainerSpec?.Image ?? '');
  const runsAlike = own.mount.target === other.mount.target && programOf(command) === programOf(own.container.command);
  if ((stack ? stackServiceName(stack, key) : key) === task.ServiceName) return hasSameImage || runsAlike;
  return (hasSameImage || isImageID(image)) && runsAlike && writeAtSamePath(own, other);
}

/** Services of one stack often share an image and a volume, and differ only in their arguments. */
function isRenamed(own: DataUser, other: DataUser): boolean {
  const imageOf = ({ container }: DataUser) => ({
    image: container.image,
    serviceName: container.labels[labelNames.serviceName] ?? '',
  });
  return (
    (haveSameImage(imageOf(own), imageOf(other)) || isImageID(other.container.image)) &&
    own.container.command === other.container.command &&
    writeAtSamePath(own, other)
  );
}

export function unmanagedReason({ labels }: ListedContainer): Reason {
  const service = labels[labelNames.serviceName] ?? '';
  // An image that Compose has built gives its labels to every container.
  return reason('unmanaged-predecessor', { service, project: service ? '' : (labels[composeLabels.project] ?? '') });
}

/** The name of its service without the project or stack. */
function serviceKeyOf({ labels }: ListedContainer): string {
  const [name, stack] = [labels[labelNames.serviceName], labels[stackLabel]];
  if (name !== undefined) return stack ? name.slice(stack.length + 1) : name;
  return labels[composeLabels.oneOff] === 'True' ? '' : (labels[composeLabels.service] ?? '');
}

const isImageID = (image: string) => image.startsWith('sha256:');

/** Without options. Those of a shell are its program. */
const programOf = (command: string) => (/sh -\w*c /.test(command) ? command : command.split(' -')[0]);

const writeAtSamePath = ({ mount: a }: DataUser, { mount: b }: DataUser) =>
  a.target === b.target && !a.isReadOnly && !b.isReadOnly;
