import { replacesTasks } from '../../../manager/reconcile/updates/replaces-tasks.js';
import { dataMountsOf, dataOfService } from '../../../manager/volumes/service-data.js';
import { isMovableName } from '../../../model/service/image-name.js';
import { digestReference, imageNameOf, pullPolicyOf } from '../../../model/service/image-pin.js';
import { runsCurrentImage } from '../../../model/service/schedule-labels.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import type { Service, ServiceSpec, StackService } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { Rehearsal } from './rehearsal.js';

// A newer image may convert data for good. So a tag that has moved does not, by itself, update a service with data.

const tagOf = (spec: ServiceSpec | null) => imageNameOf(spec).split('@')[0];
const digestOf = (spec: ServiceSpec | null) => digestReference(spec!.TaskTemplate!).split('@')[1];

/** By name: what to deploy instead, and what to tell the owner. */
export type KeptImages = Map<string, { service: StackService; warning: string }>;

/** Of the services that were rehearsed with their newest images, those that are to keep the present one. */
export function findKeptImages({ before, store }: Rehearsal, services: readonly StackService[]): KeptImages {
  const moved = services.flatMap((given) => {
    const [present, next] = [before, store].map((view) => view.byName('Service', given.Spec!.Name));
    if (!present || digestOf(present.Spec) === digestOf(next!.Spec)) return [];
    const mayKeep = !given.IsImageLocal && hasOnlyMovedTag(present, next!.Spec!) && hasData(before, present);
    return [{ given, present, spec: next!.Spec!, mayKeep }];
  });
  // An application and its worker must not run different versions.
  const updatedTags = new Set(moved.filter(({ mayKeep }) => !mayKeep).map(({ spec }) => tagOf(spec)));
  const kept: KeptImages = new Map();
  for (const { given, present, spec } of moved.filter(({ spec }) => !updatedTags.has(tagOf(spec)))) {
    const command = `shoal service update --image ${digestReference(spec.TaskTemplate!)} ${spec.Name}`;
    const warning = `service ${spec.Name} has data and is unchanged, so it keeps its image. To update it to the newest ${tagOf(spec)}: ${command}`;
    kept.set(spec.Name, { service: { ...given, Spec: withImageOf(present, given.Spec!) }, warning });
  }
  return kept;
}

/** Whether nothing else would replace the service's tasks, and the file neither names the new image nor asks for pulls. */
function hasOnlyMovedTag(present: Service, next: ServiceSpec): boolean {
  const written = next.Labels[imageLabel] ?? '';
  if (!isMovableName(written) || written !== present.Spec!.Labels[imageLabel]) return false;
  if (digestOf(next) === undefined || tagOf(next) !== tagOf(present.Spec)) return false;
  if (pullPolicyOf(next.TaskTemplate).refreshAfter_ms !== undefined || runsCurrentImage(next.Labels)) return false;
  return !replacesTasks(present, withImageOf(present, next));
}

function hasData(view: View, { ID, Spec }: Service): boolean {
  const ofTasks = [...view.tasksOfService(ID)].flatMap((task) => dataMountsOf(view, task));
  return [...dataOfService(view, Spec!), ...ofTasks].some((mount) => mount.isWritable && !mount.isDisposable);
}

function withImageOf(present: Service, spec: ServiceSpec): ServiceSpec {
  const [{ ContainerSpec, ImagePin, Placement }, template] = [present.Spec!.TaskTemplate!, spec.TaskTemplate!];
  const TaskTemplate = {
    ...template,
    ImagePin,
    ContainerSpec: { ...template.ContainerSpec!, Image: ContainerSpec!.Image },
    Placement: template.Placement && { ...template.Placement, Platforms: Placement?.Platforms ?? [] },
  };
  return { ...spec, TaskTemplate };
}
