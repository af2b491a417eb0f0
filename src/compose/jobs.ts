import { parseTimezone } from '../model/labels/label-values.js';
import { parseSchedule } from '../model/planned-times.js';
import { manualSchedule, scheduleLabels } from '../model/service/schedule-labels.js';
import { type ComposeDocument, errorAt, errorIn } from './document.js';
import type { Model } from './schema.js';
import type { WrittenJob, WrittenService } from './schema-service.js';

/** With `missed_fires: skip`: time enough for an election, and less than lies between two runs. */
const skipDeadline = '30s';

/** The services, and a scheduled service for each top-level job. Throws `ComposeError` with file and line. */
export function servicesWithJobs(documents: readonly ComposeDocument[], { services, jobs }: Model): Model['services'] {
  const all = new Map(services);
  for (const [name, job] of jobs) {
    if (services.has(name))
      throw errorAt(documents, ['jobs', name], `${name} is both a service and a job; rename one of them`);
    all.set(name, asService(documents, name, job));
  }
  for (const [name, { depends_on: dependencies }] of all) {
    const job = dependencies?.keys().find((key) => jobs.has(key));
    if (job === undefined) continue;
    const remedy = `move ${job} to services, and wait for it with condition: service_completed_successfully`;
    const keys = [jobs.has(name) ? 'jobs' : 'services', name, 'depends_on', job];
    throw errorIn(documents, keys, `a job runs only when it is triggered, so nothing can wait for it; ${remedy}`);
  }
  return all;
}

function asService(documents: readonly ComposeDocument[], name: string, job: WrittenJob): WrittenService {
  const { triggers: { manual, schedule: schedules = [] } = {}, ...service } = job;
  const refuse = (path: string, what: string) => errorIn(documents, ['jobs', name, ...path.split('.')], what);
  if (manual === false)
    throw refuse('triggers.manual', 'false is not supported: whoever may update a job can run it; remove the key');
  if (manual === undefined && schedules.length === 0) throw refuse('triggers', 'add a schedule, or manual: true');
  if (schedules.length > 1)
    throw refuse(
      'triggers.schedule',
      'a job can have one schedule, as in Docker Compose; add a job that extends this one',
    );
  const [{ cron = manualSchedule, timezone, concurrency, missed_fires: missed } = {}] = schedules;
  if (concurrency === 'queue')
    throw refuse('triggers.schedule.0.concurrency', 'queue is not supported; use forbid, which skips the run');
  try {
    if (schedules.length > 0) parseSchedule(cron, parseTimezone(timezone || 'UTC'));
  } catch (thrown) {
    throw refuse('triggers.schedule.0', (thrown as Error).message);
  }
  const labels = new Map([[scheduleLabels.times.name, cron]]);
  if (timezone) labels.set(scheduleLabels.timezone.name, timezone);
  if (missed === 'skip') labels.set(scheduleLabels.deadline.name, skipDeadline);
  return { ...service, restart: 'no', deploy: { mode: 'replicated-job', labels } };
}
