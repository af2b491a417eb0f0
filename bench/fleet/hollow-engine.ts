import { Limiter } from '../../src/model/async/limiter.js';
import { yieldToEventLoop } from '../../src/model/async/yield-to-event-loop.js';
import type {
  Container,
  ContainerConfig,
  ContainerEnd,
  ContainerEvent,
  ListedContainer,
} from '../../src/worker/engine/container.js';
import type { Engine, EngineInfo, EventStream } from '../../src/worker/engine/engine.js';
import type { EngineNetwork, NetworkConfig } from '../../src/worker/engine/engine-networks.js';
import type { HookResult } from '../../src/worker/engine/run-command.js';
import { simulatedInfo } from '../../test/helpers/worker/simulated-engine.js';
import { SimulatedVolumes } from '../../test/helpers/worker/simulated-volumes.js';

/**
 * Containers that all engines of the process create in one turn of its event loop. Without a limit, the heartbeats of each node would wait for the tasks of
 * hundreds of others, for many seconds on a busy machine.
 */
const creationsPerTurn = new Limiter(200);

/**
 * An engine that costs next to nothing: a thousand of them share a machine with the managers that are measured. Each call but `create` takes
 * effect at once; containers run until they are stopped. (test/helpers/worker/simulated-engine.ts is the one with faults, and with a timer a call.)
 */
export class HollowEngine implements Engine {
  readonly volumes = new SimulatedVolumes(async (work) => work());
  private readonly containers = new Map<string, Container>();
  private readonly byName = new Map<string, Container>();
  private readonly bridges = new Map<string, EngineNetwork>();
  private emit: (event: ContainerEvent) => void = () => {};
  private createdCount = 0;

  /** `node` numbers the engine: no two containers of a fleet have one id. */
  constructor(private readonly node: number) {}

  /** Number of containers. */
  get size(): number {
    return this.containers.size;
  }

  async ping(): Promise<void> {}

  async info(): Promise<EngineInfo> {
    return simulatedInfo;
  }

  async pull(): Promise<void> {}

  async endOf(): Promise<ContainerEnd> {
    return { cause: 'request', exitCode: 0 };
  }

  async evidenceOf() {
    return { wasOutOfMemory: false, log: '' };
  }

  async imageTaggedAt(): Promise<number> {
    return 0;
  }

  async run(): Promise<HookResult> {
    return { exitCode: 0, output: '' };
  }

  async create(name: string, config: ContainerConfig): Promise<string> {
    await creationsPerTurn.run(yieldToEventLoop);
    const number = this.node * 2 ** 24 + this.createdCount++;
    const id = number.toString(16).padStart(64, '0');
    const container: Container = {
      id,
      name,
      labels: config.Labels,
      hostname: '',
      phase: 'created',
      health: '',
      started: false,
      pid: 0,
      exitCode: 0,
      error: '',
      stopGrace_ms: 10_000,
      bindings: bindingsOf(config, 30_000 + (this.createdCount % 30_000)),
      autoRemove: false,
      networks: [],
      address: '',
    };
    this.put(container);
    return id;
  }

  async defaultLogConfig() {
    return { Type: 'json-file', Config: {} };
  }

  async start(id: string): Promise<void> {
    const container = this.containers.get(id);
    if (container === undefined || container.phase === 'running') return;
    this.put({ ...container, phase: 'running', started: true, pid: this.createdCount });
    this.emit({ id, labels: container.labels, kind: 'start' });
  }

  async rename(): Promise<void> {
    throw new Error('the services of the benchmark belong to no project');
  }

  async setRestartPolicy(): Promise<void> {}

  async stop(id: string): Promise<void> {
    const container = this.containers.get(id);
    if (container?.phase !== 'running') return;
    this.put({ ...container, phase: 'exited', pid: 0 });
    this.emit({ id, labels: container.labels, kind: 'die', exitCode: 0 });
  }

  async remove(id: string): Promise<void> {
    const container = this.containers.get(id);
    if (container === undefined) return;
    await this.stop(id);
    this.containers.delete(id);
    this.byName.delete(container.name);
    this.emit({ id, labels: container.labels, kind: 'destroy' });
  }

  async inspect(id: string): Promise<Container | undefined> {
    return this.containers.get(id) ?? this.byName.get(id);
  }

  async list(): Promise<ListedContainer[]> {
    return Array.from(this.containers.values(), (one) => ({ ...one, image: '', command: '', mounts: [] }));
  }

  async events(_labels: unknown, call: (event: ContainerEvent) => void): Promise<EventStream> {
    this.emit = call;
    return { ended: new Promise(() => {}), close: () => {} };
  }

  async networks(label = ''): Promise<EngineNetwork[]> {
    const [name = '', value] = label.split('=');
    return [...this.bridges.values()].filter(({ labels }) => value === undefined || labels[name] === value);
  }

  async networkConfiguration(): Promise<undefined> {
    return undefined;
  }

  async createNetwork({ Name: name, Labels: labels, Options: options }: NetworkConfig): Promise<string> {
    this.bridges.set(name, { id: name, name, labels, options });
    return name;
  }

  async removeNetwork(id: string): Promise<void> {
    this.bridges.delete(id);
  }

  async connectNetwork(): Promise<void> {}
  async disconnectNetwork(): Promise<void> {}

  reset(): void {}

  private put(container: Container): void {
    this.containers.set(container.id, container);
    this.byName.set(container.name, container);
  }
}

function bindingsOf({ HostConfig }: ContainerConfig, hostPort: number): Container['bindings'] {
  return Object.entries(HostConfig.PortBindings ?? {}).map(([target, [wanted]]) => {
    const [port, protocol = 'tcp'] = target.split('/');
    return { protocol, targetPort: Number(port), hostAddress: wanted?.HostIp || '0.0.0.0', hostPort };
  });
}
