// Services with the labels of the tool swarm-cronjob keep their mode. A run, whether the tool or the leader starts it, is another `ForceUpdate`.

/** A `ServiceSpec` of the model, or of JSON from the API. */
type Spec =
  | {
      Labels?: Readonly<Record<string, string>>;
      TaskTemplate?: {
        RestartPolicy?: { Condition?: string } | null;
        ContainerSpec?: { Image?: string; Env?: readonly string[] } | null;
      } | null;
    }
  | null
  | undefined;

export const cronjobLabels = { enable: 'swarm.cronjob.enable', schedule: 'swarm.cronjob.schedule' } as const;

/** Also while its schedule is not enabled. */
export const isCronjob = (spec: Spec): boolean => spec?.Labels?.[cronjobLabels.schedule] !== undefined;

/** Whether its tasks may end, and leave their slots empty until the next run. Others always run, and a run restarts them. */
export function isEndingCronjob(spec: Spec): boolean {
  const condition = spec?.TaskTemplate?.RestartPolicy?.Condition;
  return isCronjob(spec) && (condition === 'none' || condition === 'on-failure');
}

export const isCronjobTool = (spec: Spec): boolean =>
  /(?:^|\/)swarm-cronjob(?:[:@]|$)/.test(spec?.TaskTemplate?.ContainerSpec?.Image ?? '');

/** The time zone in which the tool reads schedules. Like Go, it takes one that it does not know for UTC. */
export function timezoneOfTool(spec: Spec): string {
  const variable = spec?.TaskTemplate?.ContainerSpec?.Env?.findLast((one) => one.startsWith('TZ='));
  const timeZone = variable?.replace(/^TZ=:?/, '') ?? 'UTC';
  try {
    new Intl.DateTimeFormat('en', { timeZone });
    return timeZone;
  } catch {
    return 'UTC';
  }
}
