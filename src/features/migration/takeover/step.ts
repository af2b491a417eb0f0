import type { ImportRequest, ServiceSpec } from '../../../model/api-types.js';
import type { Deployment } from './deployment.js';
import type { Side } from './record.js';

/** One request to one of the clusters, or a reason to wait. */
export type TakeoverStep = {
  /** The name of the service, or those of a group. */
  subject: string;
  /** For the operator; '' for bookkeeping. */
  text: string;
  /** It relies on tasks that have just started, and is taken only once it has been due for `--delay`. */
  isDelayed?: boolean;
} & (
  | { kind: 'wait' }
  | { kind: 'import'; request: ImportRequest }
  | { kind: 'create'; side: Side; spec: ServiceSpec }
  | { kind: 'update'; deployment: Deployment; spec: ServiceSpec }
  | { kind: 'remove'; deployment: Deployment }
  | { kind: 'stop-task'; deployment: Deployment; taskID: string }
);

/** The steps of the first stage that has any. */
export function firstSteps(stages: readonly (() => (TakeoverStep | undefined)[])[]): TakeoverStep[] {
  for (const stage of stages) {
    const steps = stage().filter((step) => step !== undefined);
    if (steps.length > 0) return steps;
  }
  return [];
}

export const waitStep = (subject: string, text: string): TakeoverStep => ({ kind: 'wait', subject, text });

export function updateStep(deployment: Deployment, spec: ServiceSpec, text = ''): TakeoverStep {
  return { kind: 'update', subject: deployment.name, text, deployment, spec };
}

export function removeStep(deployment: Deployment): TakeoverStep {
  return { kind: 'remove', subject: deployment.name, text: `removing it from ${deployment.clusterName}`, deployment };
}
