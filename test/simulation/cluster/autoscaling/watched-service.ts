import assert from 'node:assert/strict';
import type { ScaleMetric } from '../../../../src/features/autoscaling/labels.js';
import { replicasOf } from '../../../../src/features/autoscaling/scale-policy.js';
import type { Service } from '../../../../src/model/types.js';
import type { World } from '../../world.js';
import type { Demand } from '../workload/traffic.js';

export const downDelay_ms = 40_000;
export const warmup_ms = 10_000;
/** Until a change of the load is in all figures: the window of rates, and a poll. */
export const measured_ms = 15_000;
/** The load swings by this share around its level, more slowly than the delay. */
const swing = { share: 0.04, period_ms: 100_000 };
const targets = { cpu: 0.5, memory: 2 ** 26, requests: 100, connections: 20 };

/** An autoscaled service with the load that it really has, by which every change of its replicas is judged. */
export class WatchedService {
  readonly id: string;
  /** In replicas. */
  private readonly levels = [{ level: 0, until_ms: Number.POSITIVE_INFINITY }];
  /** Clients that are connected, and send nothing. */
  idleConnections = 0;
  replicas: number;
  changes = 0;
  private changedAt_ms = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly world: World,
    readonly metric: ScaleMetric,
    readonly min: number,
    readonly max: number,
  ) {
    this.id = metric.padEnd(25, '0');
    this.replicas = Math.max(1, min);
  }

  get labels(): Record<string, string> {
    return {
      'shoal.scale.min': String(this.min),
      'shoal.scale.max': String(this.max),
      [`shoal.scale.${this.metric}`]: String(targets[this.metric]),
      'shoal.scale.down-delay': `${downDelay_ms}ms`,
      'shoal.scale.warmup': `${warmup_ms}ms`,
    };
  }

  get level(): number {
    return this.levels.at(-1)!.level;
  }

  set level(level: number) {
    this.levels.at(-1)!.until_ms = this.world.now_ms;
    this.levels.push({ level, until_ms: Number.POSITIVE_INFINITY });
  }

  get demand(): Demand {
    const level = this.level * (1 + swing.share * Math.sin((2 * Math.PI * this.world.now_ms) / swing.period_ms));
    return {
      cpus: level * targets.cpu,
      memory_bytes: level * targets.memory,
      requestsPerSecond: level * targets.requests,
      connections: (this.metric === 'connections' ? level * targets.connections : 0) + this.idleConnections,
    };
  }

  get hasEnough(): boolean {
    return this.replicas >= this.replicasFor(this.level / 1.15);
  }

  get isSettled(): boolean {
    return this.hasEnough && this.replicas <= this.replicasFor(this.level * 1.05);
  }

  private replicasFor(level: number): number {
    return Math.min(this.max, Math.max(this.min, Math.ceil(level), Math.sign(this.idleConnections)));
  }

  /** `age_ms`: leaves out a level that has begun more recently. */
  private highestLevel(within_ms: number, age_ms = 0): number {
    const { now_ms } = this.world;
    const counted = this.levels.filter(
      ({ until_ms }, at) => now_ms - until_ms < within_ms && now_ms - (this.levels[at - 1]?.until_ms ?? 0) >= age_ms,
    );
    return Math.max(0, ...counted.map(({ level }) => level));
  }

  /** The service was written. */
  check({ Spec, PreviousSpec, UpdateStatus, ScaleStatus }: Service): void {
    const [from, to] = [this.replicas, replicasOf(Spec)];
    if (from === to) return;
    const must = (holds: boolean, problem: string) =>
      assert.ok(holds, `${this.metric} went from ${from} to ${to} replicas at a load of ${this.level}: ${problem}`);
    must(to >= this.min && to <= this.max, 'outside its range');
    must(PreviousSpec === null || replicasOf(PreviousSpec) === to, 'a rollback would undo that');
    must(ScaleStatus?.Changes.at(-1)?.To === to && ScaleStatus.Changes.length <= 10, 'its history is wrong');
    if (to > from) {
      const level = this.highestLevel(measured_ms);
      must(to <= this.replicasFor(level * 1.1), 'more than its clients need');
      must(from === 0 || level > from, 'for a swing around its target');
    } else {
      must(
        to >= this.replicasFor(this.highestLevel(downDelay_ms - 2_000, measured_ms) * 0.9),
        'fewer than it needed within the delay',
      );
      must(to === 0 || to >= from / 2, 'by more than half');
      must(this.world.now_ms - this.changedAt_ms > 25_000, 'too soon after the last change');
      must(UpdateStatus?.State !== 'updating', 'during an update');
    }
    this.replicas = to;
    this.changes += 1;
    this.changedAt_ms = this.world.now_ms;
  }
}
