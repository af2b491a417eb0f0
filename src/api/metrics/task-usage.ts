import { Limiter } from '../../model/async/limiter.js';
import { currentLabels, labelNames } from '../../worker/container/labels.js';
import { type TaskUsage, usageOfContainer } from '../../worker/usage/cgroup-usage.js';
import { usageFromStats } from '../../worker/usage/engine-stats.js';
import { getJSON } from '../engine/engine-request.js';
import type { EngineRouter } from '../engine/engine-router.js';
import type { Scrape } from './scrape.js';
import { seriesMax } from './series-limit.js';

/** Less than Prometheus' own timeout: what a slow engine has not answered by then is missing. */
const timeout_ms = 3_000;
const requests_max = 8;

interface ListedContainer {
  Id: string;
  Names?: string[];
  Labels?: Readonly<Record<string, string>>;
}

type Query = <T>(path: string) => Promise<T | undefined>;

/** Adds processor time and memory of the tasks on this node to its metrics. */
export class TaskUsageReader {
  /** Of the first process, by container. */
  private readonly pids = new Map<string, number>();

  constructor(private readonly engines: EngineRouter) {}

  /** Adds none while the engine does not answer. */
  async addTo(scrape: Scrape): Promise<void> {
    const end_ms = performance.now() + timeout_ms;
    const query: Query = async <T>(path: string) => {
      const left_ms = end_ms - performance.now();
      if (left_ms <= 0) return undefined;
      const answer = await getJSON(this.engines.local.keepAlive, path, left_ms).catch(() => undefined);
      return answer?.response.statusCode === 200 ? (answer.body as T) : undefined;
    };
    const filters = encodeURIComponent(JSON.stringify({ status: ['running'], label: [labelNames.taskName] }));
    const listed = await query<ListedContainer[]>(`/containers/json?filters=${filters}`);
    if (!Array.isArray(listed)) return;
    const containers = listed.slice(0, seriesMax);
    const running = new Set(containers.map(({ Id }) => Id));
    for (const id of this.pids.keys()) if (!running.has(id)) this.pids.delete(id);
    const limiter = new Limiter(requests_max);
    const add = async ({ Id, Names, Labels = {} }: ListedContainer) => {
      const usage = await this.usageOf(Id, query);
      if (usage === undefined) return;
      const taskID = currentLabels(Labels, Names)[labelNames.taskID];
      const task = (Labels[labelNames.taskName] ?? '').replace(/[^.]*$/, (creatorID) => taskID ?? creatorID);
      const names = { service: Labels[labelNames.serviceName] ?? '', task };
      scrape.add('shoal_task_cpu_seconds_total', usage.cpu_seconds, names);
      scrape.add('shoal_task_memory_bytes', usage.memory_bytes, names);
    };
    await Promise.all(containers.map((one) => limiter.run(() => add(one))));
  }

  private async usageOf(id: string, query: Query): Promise<TaskUsage | undefined> {
    const PID = this.pids.get(id) ?? (await query<{ State?: { Pid?: number } }>(`/containers/${id}/json`))?.State?.Pid;
    if (PID !== undefined) this.pids.set(id, PID);
    const fromEngine = async () => usageFromStats(await query(`/containers/${id}/stats?stream=false&one-shot=true`));
    return usageOfContainer({ ID: id, PID: PID ?? 0 }, fromEngine);
  }
}
