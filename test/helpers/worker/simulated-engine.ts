import type { Clock } from '../../../src/model/async/clock.js';
import { ShoalError } from '../../../src/model/errors.js';
import type { ContainerHook } from '../../../src/model/service/container-options/hooks.js';
import type {
  Container,
  ContainerConfig,
  ContainerEnd,
  ContainerEvent,
  ListedContainer,
} from '../../../src/worker/engine/container.js';
import type { ContainerEvidence } from '../../../src/worker/engine/container-evidence.js';
import type { Engine, EngineInfo, EventStream } from '../../../src/worker/engine/engine.js';
import type {
  EndpointAddresses,
  EngineNetwork,
  NetworkConfig,
  NetworkSettings,
} from '../../../src/worker/engine/engine-networks.js';
import type { HookResult } from '../../../src/worker/engine/run-command.js';
import { healthOf, programOf, SimulatedContainer } from './simulated-container.js';
import { SimulatedVolumes } from './simulated-volumes.js';

export type EngineCall =
  | 'ping'
  | 'info'
  | 'pull'
  | 'imageTaggedAt'
  | 'run'
  | 'create'
  | 'start'
  | 'stop'
  | 'update'
  | 'rename'
  | 'remove'
  | 'inspect'
  | 'endOf'
  | 'evidenceOf'
  | 'list'
  | 'events'
  | 'volumes'
  | 'networks'
  | 'createNetwork'
  | 'removeNetwork'
  | 'connectNetwork'
  | 'disconnectNetwork';

interface Listener {
  labels: Readonly<Record<string, string>>;
  call: (event: ContainerEvent) => void;
  end: (reason: string) => void;
}

/** The real engine's calls have timeouts, too. */
const limit_ms = (call: EngineCall) => (call === 'ping' ? 5_000 : call === 'stop' ? 900_000 : 120_000);

export const simulatedInfo: EngineInfo = {
  version: '99.0.0',
  os: 'linux',
  architecture: 'x86_64',
  cpus: 2,
  memory_bytes: 4 * 2 ** 30,
  labels: ['disk=ssd'],
  genericResources: [],
  plugins: { Volume: ['local'], Network: ['bridge', 'host'], Log: ['json-file'] },
  containerRoot: { uid: 0, gid: 0 },
  dataDirectory: '/var/lib/docker',
  labelsFiles: false,
};

const firstEphemeralPort = 32768;

/**
 * A simulated Docker Engine with the faults of real ones, on a given clock. Methods that are not part of `Engine` control its surroundings:
 * images, faults, and events inside containers.
 */
export class SimulatedEngine implements Engine {
  /** Files of the host that containers can no longer mount. */
  readonly removedPaths = new Set<string>();
  readonly containers = new Map<string, SimulatedContainer>();
  /** Networks that only hold a configuration, by name. */
  readonly configurations = new Map<string, NetworkSettings>();
  readonly bridges = new Map<string, EngineNetwork & { config: NetworkConfig }>();
  readonly volumes = new SimulatedVolumes((work) => this.answer('volumes', work));
  cpus = simulatedInfo.cpus;
  version = simulatedInfo.version;
  /** On the node. */
  readonly images: Set<string>;
  /** Images in the registry; undefined: it does not respond, and pulls hang. */
  registry: Set<string> | undefined = new Set();
  /** When images got their names, in milliseconds since 1970. */
  readonly taggedAt_ms = new Map<string, number>();
  /** Duration of a call. Its effect happens halfway. */
  latency_ms: (call: EngineCall) => number = () => 0;
  /** Delay of events. They have their own connection, so responses may overtake them. */
  eventDelay_ms = 0;
  /** While set, no events are sent. */
  losesEvents = false;
  /** What it says of each new container. */
  warnings: readonly string[] = [];
  /** The disk is full: no container can be created. */
  isFull = false;
  readonly counts = new Map<EngineCall, number>();

  private alive = true;
  /** Removed containers that it has events of. */
  private readonly remembered = new Map<string, SimulatedContainer>();
  private hanging = false;
  private hung: (() => void)[] = [];
  private readonly givenUp = new Set<(reason: ShoalError) => void>();
  private readonly listeners = new Set<Listener>();
  private readonly failures: { call: EngineCall; error: ShoalError }[] = [];
  private readonly lostAnswers: EngineCall[] = [];
  private nextID = 1;
  private nextPort = firstEphemeralPort;

  constructor(
    private readonly clock: Clock,
    images: Iterable<string> = ['web'],
  ) {
    this.images = new Set(images);
  }

  // ---------------------------------------------------------------- faults and external changes

  /** The next such call fails with this error, without an effect. */
  failNext(call: EngineCall, error: ShoalError): void {
    this.failures.push({ call, error });
  }

  /** The next such call takes effect, but its response is lost. */
  loseNextResponse(call: EngineCall): void {
    this.lostAnswers.push(call);
  }

  /** The engine's process ends: all calls fail and streams end. `containers`: whether they keep running. */
  crash(containers: 'live' | 'killed' = 'live'): void {
    this.alive = false;
    this.hanging = false;
    this.hung = [];
    this.disconnect('the engine died');
    this.remembered.clear();
    if (containers === 'live') return;
    for (const container of this.containers.values()) container.endedBy = 'engine'; // also of those that ended before: it cannot tell
    for (const container of this.running()) this.exitContainer(container, 137);
  }

  /** The engine is stopped in good order: it takes no more calls, and stops its containers while its event streams still work. */
  shutDown(): void {
    const listeners = [...this.listeners];
    this.alive = false;
    for (const container of this.running()) {
      const exitCode = programOf(container.config).handlesStopSignal ? 0 : 137;
      this.exitContainer(container, exitCode);
      const { id, labels } = container;
      for (const listener of listeners.filter((one) => container.hasLabels(one.labels))) {
        listener.call({ id, labels, kind: 'kill' });
        listener.call({ id, labels, kind: 'die', exitCode });
      }
    }
    this.crash('killed');
  }

  /** `docker system prune`: removes the containers that do not run, or only those with this label. */
  prune(label?: string): void {
    for (const container of [...this.containers.values()])
      if (container.phase !== 'running' && (label === undefined || label in container.labels))
        this.removeContainer(container);
  }

  restart(): void {
    this.alive = true;
    for (const { id, restartPolicy } of this.containers.values())
      if (restartPolicy === 'always') this.startContainer(id);
  }

  /** Stops responding. Pending calls take effect on `resume`, even if their callers gave up. */
  hang(): void {
    this.hanging = true;
  }

  resume(): void {
    this.hanging = false;
    for (const go of this.hung.splice(0)) go();
  }

  exit(id: string, exitCode: number): void {
    const container = this.containers.get(id);
    if (container?.phase === 'running') this.exitContainer(container, exitCode);
  }

  setHealth(id: string, health: 'healthy' | 'unhealthy'): void {
    const container = this.containers.get(id);
    if (container?.phase !== 'running') return;
    container.health = health;
    this.sendEvent(container, { kind: 'health', health });
  }

  /** Another process removes the container by force. */
  removeExternally(id: string): void {
    const container = this.containers.get(id);
    if (container !== undefined) this.removeContainer(container);
  }

  running(): SimulatedContainer[] {
    return [...this.containers.values()].filter((container) => container.phase === 'running');
  }

  // ---------------------------------------------------------------- the Engine interface

  ping(): Promise<void> {
    return this.answer('ping', () => {});
  }

  info(): Promise<EngineInfo> {
    return this.answer('info', () => ({ ...simulatedInfo, cpus: this.cpus, version: this.version }));
  }

  pull(image: string, options: { auth?: string; signal: AbortSignal }): Promise<void> {
    const pulled = this.answer('pull', async () => {
      if (this.registry === undefined) return new Promise<void>(() => {});
      if (!this.registry.has(image)) throw new ShoalError('not-found', `pull access denied for ${image}`);
      this.images.add(image);
    });
    const aborted = new Promise<void>((_resolve, reject) => {
      const giveUp = () => reject(new ShoalError('unavailable', 'the pull was cancelled'));
      if (options.signal.aborted) giveUp();
      options.signal.addEventListener('abort', giveUp, { once: true });
    });
    return Promise.race([pulled, aborted]);
  }

  imageTaggedAt(image: string): Promise<number | undefined> {
    return this.answer('imageTaggedAt', () =>
      this.images.has(image) ? (this.taggedAt_ms.get(image) ?? 0) : undefined,
    );
  }

  create(name: string, config: ContainerConfig, onWarning?: (warning: string) => void): Promise<string> {
    return this.answer('create', () => {
      if (!this.images.has(config.Image)) throw new ShoalError('not-found', `No such image: ${config.Image}`);
      if (this.isFull) throw new ShoalError('internal', 'no space left on device');
      this.requireFreeName(name);
      const id = this.nextID.toString(16).padStart(64, '0');
      this.nextID += 1;
      const made = new SimulatedContainer(id, name, structuredClone(config));
      made.names = (network) => this.bridges.get(network)?.name ?? network;
      this.containers.set(id, made);
      this.volumes.containerCreated(made);
      for (const warning of this.warnings) onWarning?.(warning);
      return id;
    });
  }

  rename(id: string, name: string): Promise<void> {
    return this.answer('rename', () => {
      const container = this.getContainer(id);
      this.requireFreeName(name);
      container.name = name;
    });
  }

  private requireFreeName(name: string): void {
    const other = [...this.containers.values()].find((container) => container.name === name);
    if (other === undefined) return;
    throw new ShoalError(
      'name-conflict',
      `Conflict. The container name "/${name}" is already in use by container "${other.id}".`,
    );
  }

  async defaultLogConfig() {
    return { Type: 'json-file', Config: {} };
  }

  start(id: string): Promise<void> {
    return this.answer('start', () => this.startContainer(id));
  }

  private startContainer(id: string): void {
    const container = this.getContainer(id);
    if (container.phase === 'running') return;
    const missing = container.config.HostConfig.Mounts?.find(({ Source = '' }) => this.removedPaths.has(Source));
    if (missing) throw new ShoalError('invalid-argument', `bind source path does not exist: ${missing.Source}`);
    container.bindings = this.bind(container);
    container.phase = 'running';
    container.starts += 1;
    container.endedBy = 'itself';
    container.pid = 1000 + this.nextPort;
    container.health = container.hasHealthcheck ? 'starting' : '';
    this.volumes.containerStarted(container);
    this.sendEvent(container, { kind: 'start' });
    const { ends } = programOf(container.config);
    if (ends !== undefined) {
      container.cancelEnd = this.clock.after(ends.after_ms, () => this.exitContainer(container, ends.exitCode));
    }
    const check = healthOf(container.config);
    if (check !== undefined) this.clock.after(check.after_ms, () => this.setHealth(id, check.health));
  }

  setRestartPolicy(id: string, name: string): Promise<void> {
    return this.answer('update', () => {
      this.getContainer(id).restartPolicy = name;
    });
  }

  stop(id: string, grace_ms: number): Promise<void> {
    return this.answer('stop', async () => {
      const container = this.containers.get(id);
      if (container?.phase !== 'running') return;
      this.signal(container);
      if (programOf(container.config).handlesStopSignal) return this.exitContainer(container, 0);
      const ended = new Promise<void>((resolve) => container.waiting.push(resolve));
      this.clock.after(grace_ms, () => {
        if (this.alive) this.exitContainer(container, 137);
      });
      await ended;
    });
  }

  /** Understands the same commands as `programOf`. */
  run(
    id: string,
    { command }: Pick<ContainerHook, 'command'>,
    { signal }: { timeout_ms: number; signal?: AbortSignal },
  ): Promise<HookResult> {
    const result = this.answer('run', async () => {
      const container = this.getContainer(id);
      if (container.phase !== 'running') throw new ShoalError('name-conflict', `Container ${id} is not running`);
      container.commands.push(command.join(' '));
      if (command.join() === container.inspect().healthCheck?.command.join())
        return { exitCode: healthOf(container.config)?.health === 'healthy' ? 0 : 1, output: '' };
      const { ends = { after_ms: 0, exitCode: 0 } } = programOf({ ...container.config, Entrypoint: [], Cmd: command });
      await this.wait(ends.after_ms);
      return { exitCode: ends.exitCode, output: '' };
    });
    const aborted = new Promise<never>((_resolve, reject) => {
      const giveUp = () => reject(new ShoalError('unavailable', 'an exec request was cancelled'));
      if (signal?.aborted) giveUp();
      signal?.addEventListener('abort', giveUp, { once: true });
    });
    return Promise.race([result, aborted]);
  }

  remove(id: string): Promise<void> {
    return this.answer('remove', () => {
      const container = this.containers.get(id);
      if (container !== undefined) this.removeContainer(container);
    });
  }

  inspect(id: string): Promise<Container | undefined> {
    return this.answer('inspect', () => {
      const found = this.containers.get(id) ?? [...this.containers.values()].find((one) => one.name === id);
      return found && { ...found.inspect(), volumeNames: this.volumes.namesOf(found) };
    });
  }

  endOf(id: string): Promise<ContainerEnd> {
    return this.answer('endOf', () => {
      const container = this.containers.get(id) ?? this.remembered.get(id);
      return { cause: container?.endedBy ?? 'itself', exitCode: container?.starts ? container.exitCode : undefined };
    });
  }

  evidenceOf(id: string): Promise<ContainerEvidence> {
    return this.answer('evidenceOf', () => {
      const { starts, config, evidence } = this.getContainer(id);
      const echoed = starts > 0 ? /echo ([^;]+)/.exec(config.Cmd?.join(' ') ?? '') : null;
      return { wasOutOfMemory: false, log: echoed ? `${echoed[1]}\n` : '', ...evidence };
    });
  }

  list(labels: Readonly<Record<string, string>>): Promise<ListedContainer[]> {
    return this.answer('list', () =>
      [...this.containers.values()]
        .filter((container) => container.hasLabels(labels))
        .map((container) => {
          const { Image: image, Entrypoint = [], Cmd = [] } = container.config;
          return {
            ...container.summary(),
            image,
            command: [...Entrypoint, ...Cmd].join(' '),
            mounts: this.volumes.mountsOf(container),
          };
        }),
    );
  }

  events(labels: Readonly<Record<string, string>>, call: (event: ContainerEvent) => void): Promise<EventStream> {
    return this.answer('events', () => {
      let end: (reason: string) => void = () => {};
      const ended = new Promise<string>((resolve) => {
        end = resolve;
      });
      const listener = { labels, call, end };
      this.listeners.add(listener);
      const close = () => {
        this.listeners.delete(listener);
        end('the event stream was closed');
      };
      return { ended, close };
    });
  }

  networks(label?: string): Promise<EngineNetwork[]> {
    if (label === undefined) return this.answer('networks', () => [...this.bridges.values()]);
    const [name = '', value] = label.split('=');
    return this.answer('networks', () =>
      [...this.bridges.values()].filter(({ labels }) =>
        value === undefined ? labels[name] !== undefined : labels[name] === value,
      ),
    );
  }

  networkConfiguration(name: string): Promise<NetworkSettings | undefined> {
    return this.answer('networks', () => this.configurations.get(name));
  }

  createNetwork(config: NetworkConfig): Promise<string> {
    return this.answer('createNetwork', () => {
      if ([...this.bridges.values()].some(({ name }) => name === config.Name)) {
        throw new ShoalError('name-conflict', `network with name ${config.Name} already exists`);
      }
      const subnets = [...this.bridges.values()].flatMap((bridge) =>
        bridge.config.IPAM.Config.map((one) => one.Subnet),
      );
      if (config.IPAM.Config.some(({ Subnet }) => subnets.includes(Subnet))) {
        throw new ShoalError('forbidden', 'Pool overlaps with other one on this address space');
      }
      const id = `n${(this.nextID++).toString(16).padStart(63, '0')}`;
      this.bridges.set(id, { id, name: config.Name, labels: config.Labels, options: config.Options, config });
      return id;
    });
  }

  removeNetwork(id: string): Promise<void> {
    return this.answer('removeNetwork', () => {
      const used = [...this.containers.values()].some((one) => one.phase === 'running' && one.networks().includes(id));
      if (used) throw new ShoalError('forbidden', `error while removing network: network ${id} has active endpoints`);
      this.bridges.delete(id);
    });
  }

  connectNetwork(
    network: string,
    container: string,
    place: EndpointAddresses,
    aliases?: readonly string[],
  ): Promise<void> {
    return this.answer('connectNetwork', () => {
      if (!this.bridges.has(network)) throw new ShoalError('not-found', `network ${network} not found`);
      this.getContainer(container).connect(network, place, aliases);
    });
  }

  disconnectNetwork(network: string, container: string): Promise<void> {
    return this.answer('disconnectNetwork', () => {
      const bridge = [...this.bridges.values()].find(({ id, name }) => id === network || name === network);
      if (bridge !== undefined) this.containers.get(container)?.disconnect(bridge.id);
    });
  }

  reset(): void {
    this.disconnect('the call was aborted: the engine does not respond');
  }

  // ---------------------------------------------------------------- internals

  private async answer<T>(call: EngineCall, work: () => T | Promise<T>): Promise<T> {
    this.counts.set(call, (this.counts.get(call) ?? 0) + 1);
    if (!this.alive) throw new ShoalError('unavailable', 'the engine cannot be reached');
    let giveUp: (reason: ShoalError) => void = () => {};
    const abandoned = new Promise<never>((_resolve, reject) => {
      giveUp = reject;
    });
    this.givenUp.add(giveUp);
    const cancel = this.clock.after(limit_ms(call), () => {
      giveUp(new ShoalError('unavailable', `the engine did not respond to a ${call} in time`));
    });
    const working = this.work(call, work);
    working.catch(() => {}); // the caller may have given up
    try {
      return await Promise.race([working, abandoned]);
    } finally {
      cancel();
      this.givenUp.delete(giveUp);
    }
  }

  private async work<T>(call: EngineCall, work: () => T | Promise<T>): Promise<T> {
    const half_ms = this.latency_ms(call) / 2;
    await this.wait(half_ms);
    if (this.hanging) await new Promise<void>((resolve) => this.hung.push(resolve));
    if (!this.alive) throw new ShoalError('unavailable', 'the engine died');
    const at = this.failures.findIndex((failure) => failure.call === call);
    if (at >= 0) throw this.failures.splice(at, 1)[0]?.error;
    const result = await work();
    const lost = this.lostAnswers.indexOf(call);
    if (lost >= 0) {
      this.lostAnswers.splice(lost, 1);
      throw new ShoalError('unavailable', 'the connection was closed');
    }
    await this.wait(half_ms);
    return result;
  }

  private async wait(time_ms: number): Promise<void> {
    if (time_ms > 0) await new Promise<void>((resolve) => this.clock.after(time_ms, resolve));
  }

  private disconnect(reason: string): void {
    for (const giveUp of [...this.givenUp]) giveUp(new ShoalError('unavailable', reason));
    for (const listener of [...this.listeners]) listener.end(reason);
    this.listeners.clear();
    this.volumes.disconnect(reason);
  }

  private getContainer(id: string): SimulatedContainer {
    const container = this.containers.get(id);
    if (container === undefined) throw new ShoalError('not-found', `No such container: ${id}`);
    return container;
  }

  private bind(container: SimulatedContainer): SimulatedContainer['bindings'] {
    return Object.entries(container.config.HostConfig.PortBindings ?? {}).flatMap(([target, wanted]) => {
      const [port, protocol = 'tcp'] = target.split('/');
      return wanted.map(({ HostIp, HostPort }) => {
        const hostAddress = HostIp || '0.0.0.0';
        const hostPort = HostPort === '' ? this.nextPort++ : this.portIn(HostPort);
        const taken = this.running().some((other) =>
          other.bindings.some((one) => one.hostPort === hostPort && one.protocol === protocol),
        );
        if (taken) {
          throw new ShoalError('internal', `Bind for ${hostAddress}:${hostPort} failed: port is already allocated`);
        }
        return { protocol, targetPort: Number(port), hostAddress, hostPort };
      });
    });
  }

  /** A port, or the first free one of a range `first-last`. */
  private portIn(range: string): number {
    const [first = 0, last = first] = range.split('-').map(Number);
    const used = new Set(this.running().flatMap(({ bindings }) => bindings.map(({ hostPort }) => hostPort)));
    for (let port = first; port < last; port++) if (!used.has(port)) return port;
    return last;
  }

  private exitContainer(container: SimulatedContainer, exitCode: number): void {
    if (container.phase !== 'running') return;
    container.cancelEnd();
    container.phase = 'exited';
    container.exitCode = exitCode;
    container.pid = 0;
    container.bindings = [];
    for (const call of container.waiting.splice(0)) call();
    this.sendEvent(container, { kind: 'die', exitCode });
  }

  private signal(container: SimulatedContainer): void {
    container.endedBy = 'request';
    this.sendEvent(container, { kind: 'kill' });
  }

  private removeContainer(container: SimulatedContainer): void {
    if (container.phase === 'running') this.signal(container);
    this.remembered.set(container.id, container);
    this.exitContainer(container, 137);
    this.containers.delete(container.id);
    this.volumes.containerRemoved(container);
    this.sendEvent(container, { kind: 'destroy' });
  }

  private sendEvent(
    container: SimulatedContainer,
    what: { kind: 'start' | 'kill' | 'destroy' } | ContainerHappening,
  ): void {
    if (this.losesEvents || !this.alive || this.hanging) return;
    const { id, labels } = container;
    const listeners = [...this.listeners].filter((listener) => container.hasLabels(listener.labels));
    const deliver = () => {
      for (const listener of listeners) if (this.listeners.has(listener)) listener.call({ id, labels, ...what });
    };
    if (this.eventDelay_ms === 0) deliver();
    else this.clock.after(this.eventDelay_ms, deliver);
  }
}

type ContainerHappening = { kind: 'die'; exitCode: number } | { kind: 'health'; health: 'healthy' | 'unhealthy' };
