import type { Service, Task } from '../../../../src/model/types.js';

// The jobs of a stack, said anew.

const isOfRelease = ({ Release, JobStatus, ScheduleStatus }: Service) =>
  Boolean(Release && JobStatus && !ScheduleStatus);

export const hasOneAttempt = (service: Service): boolean =>
  isOfRelease(service) && (service.Spec?.TaskTemplate?.RestartPolicy?.Condition ?? 'none') === 'none';

export const isSkippedByRollback = (service: Service): boolean => isOfRelease(service) && service.Release!.SkipsJobs;

/** The tasks of the present run that have failed, were interrupted or lost, and are to get no successor. */
export function spentAttempts(service: Service, tasks: readonly Task[]): Task[] {
  const iteration = service.JobStatus?.JobIteration?.Index ?? 0;
  if (!hasOneAttempt(service)) return [];
  return tasks.filter(
    ({ DesiredState, JobIteration }) => DesiredState === 'shutdown' && (JobIteration?.Index ?? 0) === iteration,
  );
}
