/** The labels by which a service runs at planned times. */
export const scheduleLabels = {
  times: 'shoal.schedule',
  timezone: 'shoal.schedule.timezone',
  overlap: 'shoal.schedule.overlap',
  deadline: 'shoal.schedule.deadline',
  suspend: 'shoal.schedule.suspend',
} as const;

/** What happens to a run that is due while an earlier one is in progress. */
export const overlapRules = ['skip', 'allow', 'replace'] as const;
export type OverlapRule = (typeof overlapRules)[number];

/** Whether tasks are only started by a schedule. Such a service is a job, whatever mode its spec asked for. */
export function isScheduledJob(labels: Readonly<Record<string, string>>): boolean {
  return labels[scheduleLabels.times] !== undefined;
}
