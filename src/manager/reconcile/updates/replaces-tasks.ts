import { complete } from '../../../model/encoding/codec.js';
import type { Service, ServiceSpec, TaskSpec } from '../../../model/types.js';
import { taskTemplateOf } from '../service-reconciler.js';
import { differenceBetween } from './spec-match.js';

/** Whether an update to this specification replaces the service's tasks, wherever they run. */
export function replacesTasks(current: Service, Spec: ServiceSpec): boolean {
  const [before, after] = [current.Spec, Spec].map((spec) => {
    const template = taskTemplateOf({ ...current, Spec: spec }, null);
    return complete('TaskSpec', { ...template, EndpointPorts: spec?.EndpointSpec?.Ports ?? [] });
  }) as [TaskSpec, TaskSpec];
  return differenceBetween(before, after, after.LogDriver === null) === 'other';
}
