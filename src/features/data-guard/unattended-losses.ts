import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { findDataLosses } from './find-losses.js';

/** Why the leader must not update the image by itself, as a clause: there is no client that could accept a loss. */
export function lossOfImageUpdate(view: View, service: Service, Image: string): string | undefined {
  const template = service.Spec!.TaskTemplate!;
  const TaskTemplate = { ...template, ContainerSpec: { ...template.ContainerSpec, Image }, ImagePin: null };
  const Service = { ...service, Spec: { ...service.Spec, TaskTemplate } };
  const loss = findDataLosses(view, [{ Action: 'update', Service }]).find(({ remedy }) => remedy);
  return loss && `it must be updated by hand, because ${loss.message}`;
}
