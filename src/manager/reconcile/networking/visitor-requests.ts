import * as features from '../../../features/planning.js';
import { optionLabel } from '../../../model/service/container-options/container-options.js';
import { httpCheckKey } from '../../../model/service/container-options/http-check.js';
import { isUrlPortLabel, type LabelledPorts } from '../../../model/service/http-backends.js';
import type { ProbeRequest, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { ReconcileContext } from '../context.js';
import type { FeaturePlanning, RequestFinder } from '../feature-planning.js';

export const requestFindersOf = (view: View): RequestFinder[] =>
  Object.values<FeaturePlanning>(features).flatMap((one) => one.visitorRequests?.(view) ?? []);

/** One for each routed port, if a release or a health check needs them. */
export function visitorRequestsOf(
  context: ReconcileContext,
  service: Service,
  httpPorts: LabelledPorts,
): ProbeRequest[] {
  const isNeeded =
    service.Release || service.Spec?.TaskTemplate?.ContainerSpec?.OptionLabels[optionLabel(httpCheckKey)];
  if (!isNeeded) return [];
  const byPort = new Map<number, ProbeRequest>();
  for (const [Label, { Port }] of httpPorts) {
    if (isUrlPortLabel(Label) || byPort.has(Port)) continue;
    const [request] = context.requestFinders.flatMap((find) => find(service, Port) ?? []);
    if (request) byPort.set(Port, { ...request, Label });
  }
  return [...byPort.values()];
}
