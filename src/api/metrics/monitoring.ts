import type { Clock } from '../../model/async/clock.js';
import type { Backend } from '../backend.js';
import { getJSON } from '../engine/engine-request.js';
import type { EngineRouter } from '../engine/engine-router.js';
import { managerFacts } from '../system/status.js';
import { addClusterMetrics, addEmptyCluster } from './cluster-metrics.js';
import type { MetricsRegistry } from './metrics-registry.js';
import { addEngineMetrics, addProcessMetrics } from './node-metrics.js';
import { Scrape } from './scrape.js';
import { TaskUsageReader } from './task-usage.js';

/** The answer to a monitoring system, the same on each address that serves it. */
export interface MonitoringAnswer {
  status: number;
  contentType: string;
  text: string;
}

const engineTimeout_ms = 1_000;

export const plainAnswer = (status: number, text: string): MonitoringAnswer => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  text: `${text}\n`,
});

export interface MonitoringParts {
  backend: Backend;
  clock: Clock;
  engines: EngineRouter;
  metrics: MetricsRegistry;
}

/** Requests at the same time share one answer. */
export class Monitoring {
  private scraping: Promise<MonitoringAnswer> | undefined;

  private readonly taskUsage: TaskUsageReader;

  constructor(private readonly parts: MonitoringParts) {
    this.taskUsage = new TaskUsageReader(parts.engines);
  }

  metrics(): Promise<MonitoringAnswer> {
    this.scraping ??= this.scrape().finally(() => {
      this.scraping = undefined;
    });
    return this.scraping;
  }

  /** Whether the process works: one that does not answer is to be restarted. */
  health(): MonitoringAnswer {
    return plainAnswer(200, 'ok');
  }

  /** Whether the node takes part in its cluster: 503 with what keeps it from that, a line each. */
  async readiness(): Promise<MonitoringAnswer> {
    const problems = (await Promise.all([this.clusterProblems(), this.engineProblems()])).flat();
    return problems.length === 0 ? plainAnswer(200, 'ok') : plainAnswer(503, problems.join('\n'));
  }

  private async scrape(): Promise<MonitoringAnswer> {
    const { backend, clock, metrics } = this.parts;
    const scrape = new Scrape();
    const now_ms = clock.now();
    const { nodeID } = backend.local();
    const manager = backend.manager();
    scrape.add('swarm_node_manager', manager === undefined ? 0 : 1);
    if (nodeID !== '') scrape.add('swarm_node_info', 1, { swarm_id: backend.clusterID, node_id: nodeID });
    if (manager === undefined) addEmptyCluster(scrape);
    else await addClusterMetrics(scrape, manager.view, managerFacts(backend, manager, now_ms), nodeID, now_ms);
    await addEngineMetrics(scrape, this.parts.engines);
    if (backend.clusterID !== '') await this.taskUsage.addTo(scrape);
    addProcessMetrics(scrape, now_ms);
    const text = (await scrape.text()) + (await metrics.text());
    return { status: 200, contentType: 'text/plain; version=0.0.4; charset=utf-8', text };
  }

  private async clusterProblems(): Promise<string[]> {
    const { backend } = this.parts;
    if (backend.local().state === 'inactive') return ['this node is not in a cluster'];
    const { pendingReason } = await backend.readiness();
    return pendingReason === '' ? [] : [pendingReason];
  }

  private async engineProblems(): Promise<string[]> {
    try {
      await getJSON(this.parts.engines.local.connect, '/_ping', engineTimeout_ms);
      return [];
    } catch {
      return ['the Docker Engine of this node does not respond'];
    }
  }
}
