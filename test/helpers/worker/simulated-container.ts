import { currentLabels } from '../../../src/worker/container/labels.js';
import type {
  Container,
  ContainerConfig,
  ContainerEnd,
  ContainerPhase,
  ContainerSummary,
  PortBinding,
} from '../../../src/worker/engine/container.js';
import type { ContainerEvidence } from '../../../src/worker/engine/container-evidence.js';
import { healthCheckOf } from '../../../src/worker/engine/container-health.js';
import type { EndpointAddresses } from '../../../src/worker/engine/engine-networks.js';

/** The behaviour of a simulated container, derived from its command. */
export interface Program {
  /** When it exits by itself; undefined: it runs until it is stopped. */
  ends?: { after_ms: number; exitCode: number };
  /** Whether the stop signal ends it. Otherwise only the kill signal does, as for a process 1 without a handler. */
  handlesStopSignal: boolean;
}

/**
 * Understands `true`, `false`, and scripts of `sleep N`, `exit N` and `trap`; anything else runs for ever. Without a command the image's
 * own one runs, which handles the stop signal.
 */
export function programOf(config: ContainerConfig): Program {
  const words = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  const text = words.join(' ');
  const polite = words.length === 0 || text.includes('trap');
  if (text === 'true') return { ends: { after_ms: 0, exitCode: 0 }, handlesStopSignal: polite };
  if (text === 'false') return { ends: { after_ms: 0, exitCode: 1 }, handlesStopSignal: polite };
  const exit = /exit (\d+)\s*$/.exec(text);
  const sleep = /sleep ([\d.]+)/.exec(text);
  if (exit === null && sleep === null) return { handlesStopSignal: polite };
  return {
    ends: { after_ms: Number(sleep?.[1] ?? 0) * 1000, exitCode: Number(exit?.[1] ?? 0) },
    handlesStopSignal: polite,
  };
}

/**
 * The result of a health check of `true` or `false`, and when it is known. Undefined for other checks: tests set their result with
 * `setHealth`.
 */
export function healthOf(config: ContainerConfig): { after_ms: number; health: 'healthy' | 'unhealthy' } | undefined {
  const word = config.Healthcheck?.Test?.at(-1);
  const interval_ms = (config.Healthcheck?.Interval ?? 30e9) / 1e6;
  if (word === 'true') return { after_ms: interval_ms, health: 'healthy' };
  if (word === 'false') return { after_ms: interval_ms * (config.Healthcheck?.Retries ?? 3), health: 'unhealthy' };
  return undefined;
}

/** A container of the simulated engine. */
export class SimulatedContainer {
  phase: ContainerPhase = 'created';
  /** Number of starts. */
  starts = 0;
  exitCode = 0;
  restartPolicy = 'no';
  evidence: Partial<ContainerEvidence> = {};
  /** Who has last sent it the stop or kill signal. */
  endedBy: ContainerEnd['cause'] = 'itself';
  pid = 0;
  health: Container['health'] = '';
  bindings: PortBinding[] = [];
  cancelEnd: () => void = () => {};
  /** That were run in it. */
  readonly commands: string[] = [];
  /** What it has written outside its mounts, by path. */
  readonly files = new Map<string, string>();
  /** Called when it ends. */
  readonly waiting: (() => void)[] = [];

  /** Endpoints by network id. */
  readonly connected = new Map<string, EndpointAddresses & { aliases: readonly string[] }>();
  /** Returns a network's name. */
  names: (network: string) => string = (network) => network;

  constructor(
    readonly id: string,
    public name: string,
    readonly config: ContainerConfig,
  ) {
    for (const [network, { IPAMConfig }] of Object.entries(config.NetworkingConfig?.EndpointsConfig ?? {})) {
      this.connect(network, { address: IPAMConfig?.IPv4Address ?? '', address6: IPAMConfig?.IPv6Address ?? '' });
    }
  }

  connect(network: string, { address, address6 }: EndpointAddresses, aliases: readonly string[] = []): void {
    this.connected.set(network, { address, address6, aliases });
  }

  disconnect(network: string): void {
    this.connected.delete(network);
  }

  /** Ids of its networks. */
  networks(): string[] {
    return [...this.connected.keys()];
  }

  get labels(): Readonly<Record<string, string>> {
    return currentLabels(this.config.Labels, [this.name]);
  }

  get hasHealthcheck(): boolean {
    const test = this.config.Healthcheck?.Test;
    return test !== undefined && test.length > 0 && test[0] !== 'NONE';
  }

  hasLabels(labels: Readonly<Record<string, string>>): boolean {
    return Object.entries(labels).every(([name, value]) => this.config.Labels[name] === value);
  }

  inspect(): Container {
    const { pid, exitCode } = this;
    const started = this.starts > 0;
    const stopGrace_ms = (this.config.StopTimeout ?? 10) * 1000;
    const summary = this.summary();
    return {
      ...summary,
      networks: summary.networks.map((on) => ({ ...on, aliases: this.connected.get(on.id)?.aliases ?? [] })),
      hostname: this.config.Hostname ?? this.id.slice(0, 12),
      started,
      pid,
      exitCode,
      error: '',
      stopGrace_ms,
      bindings: [...this.bindings],
      healthCheck: healthCheckOf(this.config),
      autoRemove: false,
      address: '',
    };
  }

  /** As in the engine's list, which has no aliases. */
  summary(): ContainerSummary {
    const { id, name, labels, phase, health } = this;
    const networks = [...this.connected].map(([network, { address, address6 }]) => ({
      name: this.names(network),
      id: network,
      address: phase === 'running' ? address : '',
      address6: phase === 'running' ? address6 : '',
      requestedAddress: address,
      requestedAddress6: address6,
      aliases: [],
    }));
    return { id, name, labels, phase, health: phase === 'running' ? health : '', networks };
  }
}
