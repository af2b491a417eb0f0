import type { FeaturePlanning } from '../../manager/reconcile/feature-planning.js';
import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { viewAfter } from './data-change.js';
import { findDataLosses } from './find-losses.js';
import { openedRoutes } from './opened-routes.js';

/** Why the leader must not update the image by itself, as a clause: there is no client that could accept a loss. */
export function lossOfImageUpdate(view: View, service: Service, Image: string): string | undefined {
  const template = service.Spec!.TaskTemplate!;
  const TaskTemplate = { ...template, ContainerSpec: { ...template.ContainerSpec, Image }, ImagePin: null };
  const Service = { ...service, Spec: { ...service.Spec, TaskTemplate } };
  const loss = findDataLosses(view, [{ Action: 'update', Service }]).find(({ remedy }) => remedy);
  return loss && `it must be updated by hand, because ${loss.message}`;
}

/** A failed update pauses if its rollback would serve a route without its guards, as it can with Traefik's labels. */
export const dataGuardPlanning: FeaturePlanning = {
  blocksRollback(before, service, Spec) {
    const after = viewAfter(before, [{ Action: 'update', Service: { ...service, Spec } }]);
    return openedRoutes({ before, after }, [service]).length > 0;
  },
};
