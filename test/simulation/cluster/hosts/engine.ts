import { labelNames } from '../../../../src/worker/container/labels.js';
import type { ContainerConfig, ContainerEvent } from '../../../../src/worker/engine/container.js';
import type { Engine, EventStream, VolumeEvent } from '../../../../src/worker/engine/engine.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import type { World } from '../../world.js';
import { processClock } from '../../world.js';

/** What the engine of one host is told that changes something. */
export interface EngineWitness {
  created(taskID: string): void;
  started(taskID: string): void;
  /** The container runs, and is to be stopped or removed. */
  ending(taskID: string): void;
}

export function taskOf(container: Pick<SimulatedContainer, 'labels'>): string {
  return container.labels[labelNames.taskID] ?? '';
}

/** The engine of one host, which outlives its daemon. */
export class WatchedEngine extends SimulatedEngine {
  /** Tasks whose containers it has stopped on its way down, and not started again. */
  readonly interrupted = new Set<string>();
  private readonly started_ms = new Map<string, number>();

  constructor(
    private readonly world: World,
    private readonly witness: EngineWitness,
  ) {
    super(
      processClock(world, 1, () => true),
      ['web', 'db'],
    );
  }

  age_ms(containerID: string): number {
    return this.world.now_ms - (this.started_ms.get(containerID) ?? this.world.now_ms);
  }

  override shutDown(): void {
    for (const container of this.running()) this.interrupted.add(taskOf(container));
    super.shutDown();
  }

  override async create(name: string, config: ContainerConfig): Promise<string> {
    const taskID = config.Labels[labelNames.taskID] ?? '';
    const id = await super.create(name, config);
    this.witness.created(taskID);
    return id;
  }

  override async start(id: string): Promise<void> {
    const hadExited = this.containers.get(id)?.phase === 'exited';
    await super.start(id);
    if (hadExited || !this.started_ms.has(id)) this.started_ms.set(id, this.world.now_ms);
    const container = this.containers.get(id);
    if (container?.phase !== 'running') return;
    this.interrupted.delete(taskOf(container));
    this.witness.started(taskOf(container));
  }

  override stop(id: string, grace_ms: number): Promise<void> {
    this.toldToEnd(id);
    return super.stop(id, grace_ms);
  }

  override remove(id: string): Promise<void> {
    this.toldToEnd(id);
    return super.remove(id);
  }

  private toldToEnd(id: string): void {
    const container = this.containers.get(id);
    if (container?.phase === 'running') this.witness.ending(taskOf(container));
  }
}

/** The engine as one process sees it: nothing of what it asked for reaches it any more once it is dead. */
export function engineFor(engine: Engine, alive: () => boolean): Engine & { disconnect(): void } {
  const streams = new Set<EventStream>();
  const answers = <T>(work: Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      work.then(
        (value) => alive() && resolve(value),
        (error) => alive() && reject(error),
      );
    });
  const guard = <T extends object>(object: T) =>
    new Proxy(object, {
      get(target, name) {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...values: unknown[]) => {
          if (!alive()) return new Promise(() => {});
          const result: unknown = member.apply(target, values);
          return result instanceof Promise ? answers(result) : result;
        };
      },
    });
  const [guarded, volumes] = [guard(engine), guard(engine.volumes)];
  const kept = (stream: EventStream) => {
    streams.add(stream);
    return stream;
  };
  const withOwn = <T extends object, Own extends object>(object: T, own: Own): T & Own =>
    Object.create(object, Object.getOwnPropertyDescriptors(own));
  return withOwn(guarded, {
    events: (labels: Readonly<Record<string, string>>, call: (event: ContainerEvent) => void) =>
      guarded.events(labels, (event) => alive() && call(event)).then(kept),
    volumes: withOwn(volumes, {
      events: (call: (event: VolumeEvent) => void) => volumes.events((event) => alive() && call(event)).then(kept),
    }),
    disconnect() {
      for (const stream of streams) stream.close();
    },
  });
}
