import { Agent } from 'node:http';
import { connect, type Socket } from 'node:net';
import { inspect } from 'node:util';
import Docker from 'dockerode';
import type { Clock } from '../../model/async/clock.js';
import { pause } from '../../model/async/pause.js';
import { normalizeRegistryHeader } from '../../model/encoding/registry-header.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Metrics } from '../../model/metrics/metrics.js';
import type { ContainerHook } from '../../model/service/container-options/hooks.js';
import type { ImageStore } from '../images/image-store.js';
import type { TaskUsage } from '../usage/cgroup-usage.js';
import { usageFromStats } from '../usage/engine-stats.js';
import {
  type Container,
  type ContainerConfig,
  type ContainerEnd,
  type ContainerEvent,
  endpointConfig,
  type ListedContainer,
} from './container.js';
import { judgeEnd, readEndEvidence } from './container-end.js';
import { type ContainerEvidence, readContainerEvidence } from './container-evidence.js';
import { createContainer } from './create-container.js';
import { readDefaultLogConfig } from './default-logging.js';
import { DockerImages } from './docker-images.js';
import { parseContainer, parseContainerEvent, parseContainerSummary, parseEngineInfo } from './docker-responses.js';
import { DockerVolumes } from './docker-volumes.js';
import type { Engine, EngineInfo, EngineVolumes, EventStream, HookOptions } from './engine.js';
import type { EndpointAddresses, EngineNetwork, NetworkConfig, NetworkSettings } from './engine-networks.js';
import { type EngineAccess, EngineRequests, ignoreStatuses, labelFilter } from './engine-requests.js';
import { jsonLines, pullErrorIn } from './json-lines.js';
import { type HookResult, isRefusedAsPaused, runCommand } from './run-command.js';

// A loaded machine may take seconds for any of these. A hanging engine is detected much earlier, by pings.
const pingTimeout_ms = 5_000;
const readTimeout_ms = 30_000;
const changeTimeout_ms = 120_000;
// Registries send progress more often than that, however slow they are.
const pullSilenceTimeout_ms = 120_000;
const pausedRetry_ms = 100;

/** Calls that accept more than dockerode's types say. */
interface UntypedCalls {
  ping(options: { abortSignal: AbortSignal }): Promise<unknown>;
  info(options: { abortSignal: AbortSignal }): Promise<unknown>;
}

/** The real engine, through dockerode. Shoal changes the engine only through this class. */
export class DockerEngine implements Engine {
  private readonly docker: Omit<Docker, keyof UntypedCalls> & UntypedCalls;
  /** Connects anew for each call. An engine that shuts down accepts no connections, but may go on answering on those it has. */
  private readonly newcomer: Docker;
  private readonly requests: EngineRequests;
  private readonly httpAgent: EngineHTTPAgent;
  /** The images of this engine. */
  readonly images: ImageStore;
  readonly volumes: EngineVolumes;
  readonly access: EngineAccess;

  /** `host`: `unix:///var/run/docker.sock` or a plain path, or a function that returns the path for each new connection. */
  constructor(
    host: string | (() => string),
    private readonly clock: Clock,
    private readonly metrics?: Metrics,
  ) {
    const currentPath = typeof host === 'string' ? () => socketPathOf(host) : host;
    this.httpAgent = new EngineHTTPAgent(currentPath);
    const docker = new Docker(connectionOptions(currentPath(), this.httpAgent));
    this.docker = docker;
    this.requests = new EngineRequests(docker.modem, clock);
    this.newcomer = new Docker(connectionOptions(currentPath(), new EngineHTTPAgent(currentPath, false)));
    this.images = new DockerImages(docker, this.requests);
    this.volumes = new DockerVolumes(docker, this.requests);
    const { request, download, hijack, events } = this.requests;
    this.access = { request, download, hijack, events, images: this.images, socketPath: currentPath };
  }

  /** The returned function records a container action that has succeeded. */
  private startTimer(action: 'create' | 'start' | 'delete'): (() => void) | undefined {
    return this.metrics?.child('engine').startTimer('container_actions_seconds', { action });
  }

  async ping(): Promise<void> {
    await this.requests.run('a ping', pingTimeout_ms, (abortSignal) => this.docker.ping({ abortSignal }));
  }

  async info(): Promise<EngineInfo> {
    return this.requests.run('an info request', readTimeout_ms, async (abortSignal) => {
      const info = await this.docker.info({ abortSignal });
      // A socket proxy or an authorization plugin may refuse the list. Tasks that need no plugin must still run.
      const plugins = await this.docker.listPlugins({ abortSignal }).catch((error: { statusCode?: number }) => {
        if (error.statusCode === undefined) throw error;
      });
      return parseEngineInfo(info, plugins);
    });
  }

  async pull(image: string, options: { auth?: string; signal: AbortSignal }): Promise<void> {
    const done = this.metrics?.child('engine').startTimer('image_actions_seconds', { action: 'pull' });
    await this.requests.runWithProgress('a pull', pullSilenceTimeout_ms, options.signal, async (abortSignal, alive) => {
      const auth = options.auth === undefined ? {} : { authconfig: { key: normalizeRegistryHeader(options.auth) } };
      const stream = await this.docker.createImage({ ...auth, ...pullReference(image), abortSignal });
      for await (const line of jsonLines(stream)) {
        alive();
        const error = pullErrorIn(line);
        if (error !== undefined) throw new ShoalError('not-found', error);
      }
    });
    done?.();
  }

  async imageTaggedAt(image: string): Promise<number | undefined> {
    return (await this.images.find(image))?.taggedAt_ms;
  }

  async create(name: string, config: ContainerConfig, onWarning?: (warning: string) => void): Promise<string> {
    const done = this.startTimer('create');
    return this.requests.run('a container create request', changeTimeout_ms, async (abortSignal) => {
      const { Id: id, Warnings } = (await createContainer(this.docker, name, config, abortSignal)) ?? {};
      if (typeof id !== 'string' || id === '')
        throw new Error('its response to a create request contains no container id');
      done?.();
      for (const warning of Warnings ?? []) onWarning?.(warning);
      return id;
    });
  }

  defaultLogConfig(name: string, image: string) {
    return readDefaultLogConfig(this.docker, this.requests, name, image);
  }

  async start(id: string): Promise<void> {
    const done = this.startTimer('start');
    await this.requests
      .run('a container start request', changeTimeout_ms, (abortSignal) =>
        this.docker.getContainer(id).start({ abortSignal }),
      )
      .catch(ignoreStatuses(304));
    done?.();
  }

  async stop(id: string, grace_ms: number): Promise<void> {
    const query = { t: Math.ceil(grace_ms / 1000) };
    await this.requests
      .run('a container stop request', grace_ms + changeTimeout_ms, (abortSignal) =>
        this.docker.getContainer(id).stop({ ...query, abortSignal }),
      )
      .catch(ignoreStatuses(304, 404));
  }

  async rename(id: string, name: string): Promise<void> {
    await this.requests.run('a container rename request', changeTimeout_ms, (abortSignal) =>
      this.docker.getContainer(id).rename({ name, abortSignal }),
    );
  }

  async setRestartPolicy(id: string, Name: string, MaximumRetryCount: number): Promise<void> {
    await this.requests.run('a container update request', changeTimeout_ms, (abortSignal) =>
      this.docker
        .getContainer(id)
        .update({ _query: {}, _body: { RestartPolicy: { Name, MaximumRetryCount } }, abortSignal }),
    );
  }

  async run(id: string, command: ContainerHook, { timeout_ms, signal, resumes }: HookOptions): Promise<HookResult> {
    const container = this.docker.getContainer(id);
    return this.requests.runWithProgress('an exec request', timeout_ms, signal, async (abortSignal) => {
      for (;;) {
        try {
          return await runCommand(container, command, abortSignal);
        } catch (error) {
          if (!isRefusedAsPaused(error)) throw error;
        }
        if (resumes) await container.unpause({ abortSignal }).catch(() => {}); // another may have been first
        await pause(this.clock, pausedRetry_ms, abortSignal);
        abortSignal.throwIfAborted();
      }
    });
  }

  async remove(id: string): Promise<void> {
    const done = this.startTimer('delete');
    const query = { v: true, force: true };
    await this.requests
      .run('a container remove request', changeTimeout_ms, (abortSignal) =>
        this.docker.getContainer(id).remove({ ...query, abortSignal } as Docker.ContainerRemoveOptions),
      )
      .catch(ignoreStatuses(404));
    done?.();
  }

  async inspect(id: string): Promise<Container | undefined> {
    const container = this.docker.getContainer(encodeURIComponent(id));
    return this.requests
      .run('a container inspect request', readTimeout_ms, async (abortSignal) =>
        parseContainer(await container.inspect({ abortSignal })),
      )
      .catch(ignoreStatuses(404));
  }

  endOf(id: string): Promise<ContainerEnd> {
    return this.requests.run('a request for past events', readTimeout_ms, async (abortSignal) =>
      judgeEnd(await readEndEvidence(this.newcomer, id, abortSignal)),
    );
  }

  evidenceOf(id: string, since_ms = 0): Promise<ContainerEvidence> {
    return this.requests.run('a request for a log', readTimeout_ms, (abortSignal) =>
      readContainerEvidence(this.docker, id, abortSignal, since_ms),
    );
  }

  /** Undefined for a container that has ended. Engines before 25 take up to a second. */
  usage(id: string): Promise<TaskUsage | undefined> {
    return this.requests.run('a request for statistics', readTimeout_ms, async (abortSignal) => {
      const options = { stream: false, 'one-shot': true, abortSignal } as const;
      return usageFromStats(await this.docker.getContainer(encodeURIComponent(id)).stats(options));
    });
  }

  async list(labels: Readonly<Record<string, string>>): Promise<ListedContainer[]> {
    const filters = JSON.stringify({ label: labelFilter(labels) });
    return this.requests.run('a container list request', readTimeout_ms, async (abortSignal) =>
      (await this.docker.listContainers({ all: true, filters, abortSignal })).map(parseContainerSummary),
    );
  }

  async events(labels: Readonly<Record<string, string>>, call: (event: ContainerEvent) => void): Promise<EventStream> {
    const filters = {
      type: ['container'],
      event: ['start', 'kill', 'die', 'destroy', 'health_status'],
      label: labelFilter(labels),
    };
    const onLine = (line: unknown) => {
      const event = parseContainerEvent(line);
      if (event !== undefined) call(event);
    };
    return this.requests.events(filters, onLine, { what: 'the event stream', timeout_ms: readTimeout_ms });
  }

  async networks(label?: string): Promise<EngineNetwork[]> {
    const filters = JSON.stringify(label === undefined ? {} : { label: [label] });
    return this.requests.run('a network list request', readTimeout_ms, async (abortSignal) =>
      (await this.docker.listNetworks({ filters, abortSignal })).map(({ Id, Name, Labels, Options, Internal }) => ({
        id: Id,
        name: Name,
        labels: Labels ?? {},
        options: Options ?? {},
        ...(Internal && { isInternal: true }),
      })),
    );
  }

  async networkConfiguration(name: string): Promise<NetworkSettings | undefined> {
    const all = await this.requests.run('a network list request', readTimeout_ms, (abortSignal) =>
      this.docker.listNetworks({ abortSignal }),
    );
    const found = all.find(({ Name, ConfigOnly }) => Name === name && ConfigOnly);
    if (found === undefined) return undefined;
    const { EnableIPv6, IPAM, Options, Labels } = found;
    return { EnableIPv6, IPAM: IPAM as NetworkSettings['IPAM'], Options: Options ?? {}, Labels: Labels ?? {} };
  }

  async createNetwork(config: NetworkConfig): Promise<string> {
    return this.requests.run('a network create request', changeTimeout_ms, async (abortSignal) => {
      // as in createContainer; dockerode's types do not include it
      const request = { _query: {}, _body: config, abortSignal } as unknown as Docker.NetworkCreateOptions;
      const { id } = await this.docker.createNetwork(request);
      return id;
    });
  }

  async removeNetwork(id: string): Promise<void> {
    await this.requests
      .run('a network remove request', changeTimeout_ms, (abortSignal) =>
        this.docker.getNetwork(id).remove({ abortSignal }),
      )
      .catch(ignoreStatuses(404));
  }

  async connectNetwork(
    network: string,
    container: string,
    endpoint: EndpointAddresses,
    aliases: readonly string[] = [],
  ): Promise<void> {
    const EndpointConfig = { ...endpointConfig(endpoint), ...(aliases.length > 0 && { Aliases: [...aliases] }) };
    await this.requests
      .run('a network connect request', changeTimeout_ms, (abortSignal) =>
        this.docker
          .getNetwork(network)
          .connect({ Container: container, EndpointConfig, abortSignal } as Docker.NetworkConnectOptions),
      )
      .catch((error) => {
        if (!/already exists in network/.test(messageOf(error))) throw error;
      });
  }

  async disconnectNetwork(network: string, container: string): Promise<void> {
    await this.requests
      .run('a network disconnect request', changeTimeout_ms, (abortSignal) =>
        this.docker
          .getNetwork(encodeURIComponent(network))
          .disconnect({ Container: container, Force: true, abortSignal } as Docker.NetworkConnectOptions),
      )
      .catch(ignoreStatuses(404))
      .catch((error) => {
        if (!/is not connected to/.test(messageOf(error))) throw error;
      });
  }

  reset(): void {
    this.requests.reset();
    this.httpAgent.destroy();
  }
}

function connectionOptions(socketPath: string, agent: Agent): Docker.DockerOptions {
  // dockerode reads the DOCKER_* variables unless options are set explicitly, if only to undefined.
  const nothing = { host: undefined, port: undefined, protocol: 'http' as const, timeout: undefined };
  const clear = { ...nothing, agent, ca: undefined, cert: undefined, key: undefined };
  return { ...clear, socketPath };
}

function socketPathOf(host: string): string {
  const path = host.replace(/^unix:\/\//, '');
  if (!path.startsWith('/')) {
    throw new ShoalError(
      'invalid-argument',
      `engine address ${JSON.stringify(host)}: expected /path/to/socket or unix:///path/to/socket`,
    );
  }
  return path;
}

/**
 * Keeps connections to the engine alive between calls. Renders as one word in `util.inspect`: docker-modem renders the options of each
 * request for a debug line, and rendering an agent with its sockets and parsers cost twenty times the call itself.
 */
class EngineHTTPAgent extends Agent {
  constructor(
    private readonly currentPath: () => string,
    keepAlive = true,
  ) {
    super({ keepAlive });
  }

  override createConnection(): Socket {
    return connect(this.currentPath());
  }

  [inspect.custom](): string {
    return 'EngineHTTPAgent';
  }
}

/**
 * Splits an image reference for a pull. The tag defaults to `latest`, because without one the engine pulls every tag; a digest takes
 * precedence over a tag.
 */
export function pullReference(image: string): { fromImage: string; tag: string } {
  const [name = '', digest] = image.split('@', 2);
  const colon = name.lastIndexOf(':');
  const isTag = colon > name.lastIndexOf('/'); // else the colon is a registry's port
  const repository = isTag ? name.slice(0, colon) : name;
  return { fromImage: repository, tag: digest ?? (isTag ? name.slice(colon + 1) : 'latest') };
}
