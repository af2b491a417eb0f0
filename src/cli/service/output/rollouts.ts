import type { Node, Service, Task } from '../../../model/api-types.js';
import { canaryProgress } from '../../../model/service/canary-status.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import { describeNextRun, measureRollout, type Rollout } from '../../../model/status/rollout.js';
import { type Client, objectPath } from '../../base/client/client.js';
import { encodeFilters } from '../../base/client/filter.js';
import { isUnknownToDaemon } from '../../base/errors.js';

/** How long a command waits for a node: one that is restarted, or added. */
export const nodeWait_ms = 30_000;

type Selection = { service: string } | { stack: string };

/** How far the daemon says that a service has come, or each service of a stack. */
export async function getRollouts(client: Client, query: Selection): Promise<Rollout[]> {
  try {
    return await client.get<Rollout[]>('/shoal/rollouts', { query });
  } catch (thrown) {
    if (!isUnknownToDaemon(thrown)) throw thrown;
    return measureForOlderDaemon(client, query);
  }
}

/** Counts as a daemon does. Which failures are final only that can tell: without it a command waits on, as Docker's client does. */
async function measureForOlderDaemon(client: Client, query: Selection): Promise<Rollout[]> {
  const filter =
    'stack' in query ? (['label', `${stackLabel}=${query.stack}`] as const) : (['service', query.service] as const);
  const [services, tasks, nodes] = await Promise.all([
    'stack' in query
      ? client.get<Service[]>('/services', { query: { filters: encodeFilters([filter]) } })
      : client.get<Service>(objectPath('services', query.service)).then((service) => [service]),
    client.get<Task[]>('/tasks', { query: { filters: encodeFilters([filter, ['_up-to-date', 'true']]) } }),
    client.get<Node[]>('/nodes'),
  ]);
  const up = new Set(nodes.flatMap(({ ID, Status }) => (Status?.State === 'down' ? [] : [ID])));
  return services.map((service) => {
    const own = 'stack' in query ? tasks.filter(({ ServiceID }) => ServiceID === service.ID) : tasks;
    const { NextRun, Runs = [] } = service.ScheduleStatus ?? {};
    const rollout = { ...measureRollout(service, own, (id) => up.has(id)), Runs: service.ScheduleStatus && Runs };
    if (service.ScheduleStatus && Runs.every(({ State }) => State !== 'running'))
      return { ...rollout, IsReached: true, Note: { Subject: 'schedule', Message: describeNextRun(NextRun) } };
    const Note = canaryProgress(service);
    return Note ? { ...rollout, Note, IsReached: false } : rollout;
  });
}
