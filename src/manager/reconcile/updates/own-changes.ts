import { withFormerSpecs } from '../../../model/service/release.js';
import type { Service, ServiceSpec } from '../../../model/types.js';
import { updateInProgress } from '../policy.js';
import { differenceBetween } from './spec-match.js';

// What a feature does to a service by itself is no update of a user's: a rollback leads where it did, the outcome of the last update stays, and tasks
// are replaced as the service's update settings say.

/** The fields of a service whose tasks are all outdated. Its previous spec is outdated with them, so that a rollback replaces no more than it did. */
export function withForceUpdate(
  service: Service,
  ForceUpdate: number,
): Pick<Service, 'Spec' | 'PreviousSpec' | 'OpenRelease'> {
  const set = (spec: ServiceSpec) => ({
    ...spec,
    TaskTemplate: spec.TaskTemplate && { ...spec.TaskTemplate, ForceUpdate },
  });
  return { Spec: service.Spec && set(service.Spec), ...withFormerSpecs(service, set) };
}

export const forceUpdateOf = ({ Spec }: Service): number => Spec?.TaskTemplate?.ForceUpdate ?? 0;

/** The fields of a service whose tasks are to be restarted, by a rolling update. `now`: milliseconds since 1970. */
export function withRestart(service: Service, cause: string, now: number): Partial<Service> {
  const { State = '', Message = '', Restart } = service.UpdateStatus ?? {};
  return {
    ...withForceUpdate(service, forceUpdateOf(service) + 1),
    UpdateStatus: {
      ...updateInProgress(new Date(now).toISOString()),
      Message: `restart ${cause}`,
      Restart: Restart ?? { FormerState: State, FormerMessage: Message },
    },
  };
}

/** Whether the last update changed the service's tasks while it had none. If it was idle, the tasks that wake it are those of that update. */
export function hasUntriedUpdate({ Spec, PreviousSpec, UpdateStatus }: Service): boolean {
  const [before, after] = [PreviousSpec?.TaskTemplate, Spec?.TaskTemplate];
  return UpdateStatus === null && !!before && !!after && differenceBetween(before, after, false) === 'other';
}
