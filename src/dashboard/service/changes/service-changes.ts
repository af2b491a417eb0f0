import { stringifyJSON } from '../../../model/encoding/exact-json.js';
import type { ServiceObject, SpecObject } from '../api-objects.js';
import type { ChangeRequest } from './send-change.js';

type ServiceChange = (service: ServiceObject) => ChangeRequest;

const pathOf = ({ ID = '' }: ServiceObject, action: string) => `/services/${ID}${action}`;

/** Only what a change names is replaced: the rest of the specification goes back as it came. */
function update(service: ServiceObject, change: Partial<SpecObject>): ChangeRequest {
  return {
    method: 'POST',
    path: pathOf(service, '/update'),
    query: { registryAuthFrom: 'spec' },
    body: { ...service.Spec, ...change },
  };
}

export const scaleTo =
  (count: number): ServiceChange =>
  (service) => {
    const { Mode } = service.Spec ?? {};
    return update(service, {
      Mode: Mode?.ReplicatedJob
        ? { ReplicatedJob: { ...Mode.ReplicatedJob, TotalCompletions: count } }
        : { Replicated: { ...Mode?.Replicated, Replicas: count } },
    });
  };

export const setImage =
  (Image: string): ServiceChange =>
  (service) => {
    const { TaskTemplate } = service.Spec ?? {};
    return update(service, {
      TaskTemplate: { ...TaskTemplate, ContainerSpec: { ...TaskTemplate?.ContainerSpec, Image } },
    });
  };

export const restartTasks: ServiceChange = (service) => {
  const { TaskTemplate } = service.Spec ?? {};
  const request = update(service, {
    TaskTemplate: { ...TaskTemplate, ForceUpdate: (TaskTemplate?.ForceUpdate ?? 0) + 1 },
  });
  return { ...request, query: { ...request.query, restart: 'true' } };
};

export const rollBack: ServiceChange = (service) => ({
  method: 'POST',
  path: pathOf(service, '/update'),
  query: { rollback: 'previous' },
  body: service.Spec,
});

const controlUpdate =
  (action: string): ServiceChange =>
  (service) => ({ method: 'POST', path: `/shoal${pathOf(service, action)}` });

export const pauseUpdate = controlUpdate('/pause');
export const resumeUpdate = controlUpdate('/resume');
export const promoteCanaries = controlUpdate('/promote');

export const removeService: ServiceChange = (service) => ({ method: 'DELETE', path: pathOf(service, '') });

/** Whether no user has changed the service in between; the cluster writes the status of updates and its ports. */
export function hasSameSpec(before: ServiceObject, after: ServiceObject): boolean {
  const specs = ({ Spec, PreviousSpec }: ServiceObject) => stringifyJSON([Spec, PreviousSpec]);
  return specs(before) === specs(after);
}
