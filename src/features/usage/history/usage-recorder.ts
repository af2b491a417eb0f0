import type { ManagerBackend } from '../../../api/backend.js';
import type { PollSchedule, UsageRound } from '../../../manager/usage/usage-monitor.js';
import type { Clock } from '../../../model/async/clock.js';
import type { Node, Service } from '../../../model/types.js';
import { nodeCapacityOf, RoundSummary } from '../round-summary.js';
import { explainMissingUsage } from '../warnings.js';
import { DeploymentMarks } from './deployment-marks.js';
import { type NodeHistory, nodeSeries, type ServiceHistory, serviceSeries } from './responses.js';
import { historyLimits, SampleStore, shortestStep_ms } from './sample-store.js';

const minute_ms = 60_000;

const backgroundSchedule: Omit<PollSchedule, 'interval_ms'> = {
  delay_ms: 10_000, // a manager that has just started has more urgent work
  perNode_ms: 200, // five TLS handshakes a second at most
  nodes_max: Number.POSITIVE_INFINITY,
  connections_max: 64,
};

/** Records the usage of all services and nodes for as long as this node is a manager (docs/decisions/0093-usage-history.md). */
export class UsageRecorder {
  lastRound: UsageRound | undefined;
  private readonly samples = new SampleStore();
  private readonly deployments = new DeploymentMarks();
  private readonly stops: (() => void)[];
  private lastStep_ms = minute_ms;

  constructor(
    readonly manager: ManagerBackend,
    private readonly clock: Clock,
  ) {
    const schedule = { ...backgroundSchedule, interval_ms: () => this.step_ms };
    this.stops = [
      manager.watch((commit) => this.deployments.record(commit)),
      manager.nodes.watchUsage({ schedule, wants: () => true, send: (round) => this.record(round) }),
    ];
  }

  /** Whole minutes; it grows with the cluster, so that neither memory nor the rate of polls does. */
  get step_ms(): number {
    const { view } = this.manager;
    const nodes = view.count('Node');
    const needed_ms = Math.max(nodes * backgroundSchedule.perNode_ms, shortestStep_ms(nodes + view.count('Service')));
    return Math.ceil(needed_ms / minute_ms) * minute_ms;
  }

  stop(): void {
    for (const stop of this.stops) stop();
  }

  ofService(service: Service): ServiceHistory {
    const now_ms = this.clock.now();
    return {
      ...this.samples.read(service.ID, serviceSeries, this.step_ms, now_ms),
      Deployments: this.deployments.read(service.ID, now_ms - historyLimits.retention_ms),
      Warnings: this.warningsOf(service.ID, [service]),
    };
  }

  ofNode(node: Node): NodeHistory {
    return {
      ...this.samples.read(node.ID, nodeSeries, this.step_ms, this.clock.now()),
      Capacity: nodeCapacityOf(node, this.lastRound),
      Warnings: this.warningsOf(node.ID, []),
    };
  }

  private warningsOf(id: string, services: readonly Service[]): string[] {
    if (this.samples.isLeftOut(id))
      return [`No history is kept: the cluster has more than ${historyLimits.objects} nodes and services.`];
    if (this.lastRound === undefined) return [];
    return explainMissingUsage(new RoundSummary(this.manager.view, this.lastRound, services), {
      nodeIDs: new Set([id]),
      hasRequests: true,
    });
  }

  private record(round: UsageRound): void {
    const { view } = this.manager;
    const { step_ms } = this;
    const summary = new RoundSummary(view, round, [...view.list('Service')]);
    const row = <Figures>(id: string, figures: Figures, names: readonly (keyof Figures)[]) =>
      [id, names.map((name) => figures[name])] as const;
    // After a stall, or a jump of the clock, the sample stands for one step only.
    const span_ms = round.to_ms - round.from_ms;
    const isRegular = span_ms > 0 && span_ms < 2 * Math.max(step_ms, this.lastStep_ms);
    this.samples.add(isRegular ? round.from_ms : round.to_ms - step_ms, round.to_ms, [
      ...[...round.nodes.keys()].map((id) => row(id, summary.ofNode(id), nodeSeries)),
      ...[...summary.services.keys()].map((id) => row(id, summary.ofService(id), serviceSeries)),
    ]);
    this.lastRound = round;
    this.lastStep_ms = step_ms;
  }
}
