import { isDeepStrictEqual } from 'node:util';
import { maskOutput } from '../../model/access/mask-output.js';
import { maskedNamesOf } from '../../model/access/masked-settings.js';
import { cover } from '../../model/access/secret-forms.js';
import { concealArguments } from '../../model/access/secret-text.js';
import { timestamp } from '../../model/async/clock.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import { optionLabel } from '../../model/service/container-options/container-options.js';
import { type ContainerHook, parseHooks } from '../../model/service/container-options/hooks.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { containerName } from '../../model/task/task-names.js';
import { isLaterState } from '../../model/task/task-states.js';
import type { Task } from '../../model/types.js';
import { isGeneratedName } from '../../model/volume/storage.js';
import { containerConfig } from '../container/container-config.js';
import { endpointOptions } from '../container/engine-options.js';
import { lackingHttpPorts, withoutHttpPorts } from '../container/http-ports.js';
import { creatorOf, labelNames, specHash } from '../container/labels.js';
import { type ForwardedPorts, hasLostIngressAddress, type PortRange, reportedPorts } from '../container/ports.js';
import type { Container, ContainerConfig } from '../engine/container.js';
import { suggestsDamage } from '../engine/image-damage.js';
import { withExtraHosts } from '../networks/hosts-files.js';
import { ContainerReuse } from './container-reuse.js';
import { ImagePorts, needsImagePorts, requireRoutedPort } from './image-ports.js';
import { withMountedImages } from './mounted-images.js';
import type { TaskContext } from './task-context.js';
import { interruption } from './task-end.js';
import { TaskImage } from './task-image.js';

/** A post-start hook may prepare a lot of data. */
const hookTimeout_ms = 3_600_000;
const quotedLength_max = 1_000;
/** Pre-stop hooks and the stop share the grace period, but the program always gets this long to end by itself. */
const stopGraceAfterHooks_ms = 2_000;

/** All engine calls for the container of one task. Throws what `Engine` throws. */
export class TaskContainer {
  /** Of the latest container; '' before there is one. */
  id: string;
  /** See TaskStatus.ReusedAt. */
  reusedAt: string | undefined;
  readonly imagePorts: ImagePorts;
  readonly #reuse: ContainerReuse;
  /** Whether this daemon has seen the container stopped, so that its mounts are this daemon's. */
  #isRestarted = false;
  private readonly specHash: string;
  /** Kept here, because the node loses the secrets of a removed task before its pre-stop hook runs. */
  readonly #hookSecrets: readonly string[];
  /** The node's name of the image of the last `create`. */
  private imageName: string | undefined;
  /** What the engine said of options that it ignores. */
  readonly warnings: string[] = [];
  /** The latest failure that has not failed the task. */
  toleratedFailure: string | undefined;
  /** Whether its container has, or had, anonymous volumes that a new container would not get. */
  hasOwnVolumes = false;
  /** As of the last `forwardPorts`. */
  forwarded: ForwardedPorts = new Map();

  constructor(
    private task: Task,
    private readonly context: TaskContext,
    /** The container has exited, and is to run again. Until then it passes for one that was never started. */
    private awaitsRestart = false,
  ) {
    this.id = task.Status?.ContainerStatus?.ContainerID ?? '';
    this.reusedAt = task.Status?.ReusedAt;
    this.awaitsRestart ||= Boolean(task.ReusedContainerID) && isLaterState('starting', task.Status?.State ?? '');
    this.#reuse = new ContainerReuse(task, context);
    this.imagePorts = new ImagePorts(task, context);
    this.specHash = specHash(task.Spec);
    const hasHooks = this.hasPostStartHooks || this.option('pre_stop') !== undefined;
    this.#hookSecrets = hasHooks ? context.files.assigned.secretTextsOf(task) : [];
  }

  /** Takes the ports of HTTP routes, which change while a task runs. Returns whether they have. */
  setHttpPorts({ Http }: Task): boolean {
    if (isDeepStrictEqual(Http, this.task.Http)) return false;
    this.task = { ...this.task, Http };
    return true;
  }

  /** The task with the ports that can lead to the container, and the HTTP ports that cannot. */
  portsAt(container: Container | undefined): { task: Task; lacking: number[] } {
    const { node, filtersByNftables } = this.context;
    const task = this.imagePorts.addTo(this.task);
    const lacking = container ? lackingHttpPorts(task, container, node, filtersByNftables()) : [];
    return { task: withoutHttpPorts(task, lacking), lacking };
  }

  /** The current container; undefined when there is none. `beforeRequest` is called right before the engine is asked. */
  async inspect(beforeRequest: () => void): Promise<Container | undefined> {
    const found = await this.context.inspectLimiter.run(async () => {
      beforeRequest();
      const byID = this.id === '' ? undefined : await this.context.engine.inspect(this.id);
      return this.#isOwn(byID) ? byID : this.context.engine.inspect(containerName(this.task));
    });
    if (found?.imageID && needsImagePorts(this.task) && !this.imagePorts.isKnown)
      await this.imagePorts.lookUp(found.imageID);
    return this.adopt(found);
  }

  /** The container as far as the engine's list describes it. */
  async findInList(): Promise<Container | undefined> {
    const ofService = await this.context.engine.list({ [labelNames.serviceID]: this.task.ServiceID });
    const listed = ofService.find((one) => this.#isOwn(one));
    if (listed === undefined) return undefined;
    const unstarted = createdContainer(listed.id, listed.name, { Labels: listed.labels });
    return this.adopt({ ...unstarted, ...listed, started: listed.phase !== 'created' });
  }

  /** Has the image verified before its next use, if the error may come from its files. */
  recordError(error: unknown): void {
    if (this.imageName !== undefined && suggestsDamage(error)) this.context.images.suspect(this.imageName);
  }

  /** Why the container cannot serve as this task's any longer; undefined when it can. */
  mismatch(container: Container): Explanation | undefined {
    for (const feature of this.context.features) {
      const objection = feature.review?.(this.task, container);
      if (objection !== undefined) return objection;
    }
    if (container.labels[labelNames.specHash] !== this.specHash && container.id !== this.task.ReusedContainerID)
      return explained('task: its container was created from another spec', reason('outside-change', {}));
    if (this.context.node.sockets?.lostBy?.has(container.id) && !this.#isRestarted) return interruption('socket');
    return hasLostIngressAddress(this.task, container, this.context.node) ? interruption('address') : undefined;
  }

  /**
   * Creates the container, getting the image only if the node lacks it; `onProgress` is told if that takes long. Adopts an existing container of this task.
   * Resolves with undefined when `signal` was aborted before the engine was asked, and with `reused` if it has taken that of an earlier task instead.
   */
  async create(signal: AbortSignal, onProgress: (why: Explanation) => void): Promise<Container | 'reused' | undefined> {
    const former = await this.#reuse.find(signal);
    if (signal.aborted) return undefined;
    const { task } = this; // its networks and its bindings must be for the same ports
    const node = this.context.description();
    const files = this.context.files.write(this.task, node, this.context.fileAccess());
    const attached = (await this.context.networks.attach(task)).map((endpoint, at) => ({
      ...endpoint,
      ...endpointOptions(this.task, this.task.NetworksAttachments[at]?.Network?.ID),
    }));
    const freeRange = (protocol: string, within: PortRange) =>
      this.context.ports.freeRange(this.task, protocol, within);
    const admitsBoundOnly = attached.length === 0 && this.context.filtersByNftables();
    const reach = { ...this.context.node, freeRange, admitsBoundOnly };
    const hosts = await this.context.networks.hostsFiles.entriesOf(task);
    const configOf = (one: Task) =>
      withExtraHosts(containerConfig(one, { ...reach, description: node }, files, attached), hosts);
    let config = configOf(task);
    if (former && this.#reuse.suits(former, task, config)) {
      await this.#requireVolumes();
      this.id = former.id;
      this.awaitsRestart = true;
      if (await this.#reuse.take(former, attached)) return 'reused';
    }
    this.awaitsRestart = false;
    const { Mounts = [] } = config.HostConfig;
    if (Mounts.some(({ Type }) => Type === 'image'))
      config.HostConfig.Mounts = await withMountedImages(this.task, Mounts, this.context, signal, onProgress);
    const ofFeatures = this.context.features.flatMap((feature) => feature.mountsOf?.(this.task) ?? []);
    if (ofFeatures.length > 0) config.HostConfig.Mounts = [...(config.HostConfig.Mounts ?? []), ...ofFeatures];
    const create = (Image: string, labels?: Record<string, string>) =>
      this.context.changeLimiter.run(async () => {
        await this.#requireVolumes();
        if (needsImagePorts(task)) {
          await this.imagePorts.lookUp(Image);
          requireRoutedPort(this.imagePorts.addTo(task));
          config = withMountsOf(config, configOf(this.imagePorts.addTo(task)));
        }
        if (signal.aborted) return undefined;
        this.imageName = Image;
        const container = await this.createOrAdopt({ ...config, Image, Labels: { ...config.Labels, ...labels } });
        for (const endpoint of attached.slice(1)) {
          await this.context.engine.connectNetwork(endpoint.network, container.id, endpoint);
        }
        return container;
      });
    const image = new TaskImage(this.task, this.context, signal, onProgress);
    const created = await image.createContainer({ create, remove: (container) => this.remove(container) });
    this.toleratedFailure = image.refreshFailure;
    return created;
  }

  async #requireVolumes(): Promise<void> {
    if (this.task.ExpectedVolumes.length > 0)
      await this.context.volumes?.require(this.task.ExpectedVolumes, this.task.MustNotStartEmpty);
  }

  private option(composeKey: string): string | undefined {
    return this.task.Spec?.ContainerSpec?.OptionLabels[optionLabel(composeKey)];
  }

  private hooks(composeKey: 'post_start' | 'pre_stop'): ContainerHook[] {
    const text = this.option(composeKey);
    return text === undefined ? [] : parseHooks(text);
  }

  /**
   * Runs the commands for after the start, one after the other. Throws when one fails, unless that is because the container has ended: its exit code
   * says more.
   */
  async runPostStartHooks(container: Container, signal: AbortSignal): Promise<void> {
    try {
      await this.runHooksAfterStart(container, signal);
    } catch (error) {
      const hasEnded = !isUnavailable(error) && (await this.context.engine.inspect(container.id))?.phase !== 'running';
      if (!hasEnded) throw error;
    }
  }

  private async runHooksAfterStart(container: Container, signal: AbortSignal): Promise<void> {
    for (const hook of this.hooks('post_start')) {
      const { exitCode, output } = await this.context.engine.run(container.id, hook, {
        timeout_ms: hookTimeout_ms,
        signal,
      });
      if (exitCode === 0) continue;
      const command = this.#quoteCommand(hook, 'post_start');
      throw new ShoalError(
        'failed-precondition',
        `post-start hook failed (${exitCode}): ${command}: ${this.#quote(output)}`,
      );
    }
  }

  #quoteCommand({ command }: ContainerHook, composeKey: 'post_start' | 'pre_stop'): string {
    const isMasked = maskedNamesOf(this.task.Spec?.ContainerSpec).includes(optionLabel(composeKey));
    return isMasked ? cover : this.#quote(concealArguments(command).join(' '));
  }

  #quote(output: string): string {
    return maskOutput(output, this.#hookSecrets).slice(-quotedLength_max);
  }

  get hasPostStartHooks(): boolean {
    return this.option('post_start') !== undefined;
  }

  /** The secrets and configs of a container that has run are gone since its end. Without them, the engine cannot even read its files. */
  restoreFiles(container: Container): void {
    const { files, description, fileAccess } = this.context;
    if (this.awaitsRestart) files.write(this.task, description(), fileAccess(), creatorOf(container));
  }

  async start(container: Container, signal: AbortSignal): Promise<void> {
    await this.context.changeLimiter.run(async () => {
      for (let attempt = 1; !signal.aborted; attempt++) {
        try {
          return await this.context.engine.start(container.id);
        } catch (error) {
          if (attempt === portAttempts_max || !isChosenPortInUse(this.task, error)) throw error;
        }
      }
    });
    this.awaitsRestart = false;
    if (this.task.NetworksAttachments.length > 0) await this.context.networks.onContainerStarted();
  }

  /**
   * Chooses the ports that the engine has not bound, and resolves once the kernel leads all to the container.
   * Throws what `NodePorts.assign` throws.
   */
  async forwardPorts(container: Container): Promise<void> {
    const { ports, node, networks } = this.context;
    const { task } = this.portsAt(container);
    networks.hostsFiles.track(task, container);
    this.forwarded = await ports.assign(task, container);
    const { addresses } = reportedPorts(task, container, node, this.forwarded);
    await networks.forwardTo(addresses);
  }

  async stop(container: Container): Promise<void> {
    const { clock, engine } = this.context;
    const grace_ms = stopGracePeriod_ms(this.task.Spec);
    const hooks = this.hooks('pre_stop');
    if (hooks.length === 0) return engine.stop(container.id, grace_ms);
    const end_ms = clock.monotonic() + grace_ms;
    await this.runPreStopHooks(container, hooks, end_ms);
    await engine.stop(container.id, Math.max(stopGraceAfterHooks_ms, end_ms - clock.monotonic()));
  }

  /** A failing command does not keep the container from being stopped. */
  private async runPreStopHooks(container: Container, hooks: readonly ContainerHook[], end_ms: number): Promise<void> {
    const { clock, engine, log } = this.context;
    for (const hook of hooks) {
      const command = this.#quoteCommand(hook, 'pre_stop');
      const what = { task: this.task.ID, command };
      let failure: string;
      try {
        const timeout_ms = Math.max(1, end_ms - clock.monotonic());
        const { exitCode, output } = await engine.run(container.id, hook, { timeout_ms, resumes: true });
        if (exitCode === 0) continue;
        log.warn('pre-stop hook failed', { ...what, exitCode, output: this.#quote(output) });
        failure = `pre-stop hook failed (${exitCode}): ${command}: ${this.#quote(output)}`;
      } catch (error) {
        log.warn('pre-stop hook failed', { ...what, reason: this.#quote(messageOf(error)) });
        failure = `pre-stop hook failed: ${command}: ${this.#quote(messageOf(error))}`;
      }
      // A hook that shuts the program down is killed with the container.
      const after = await engine.inspect(container.id).catch(() => container);
      if (after?.phase === 'running') this.toleratedFailure = failure;
    }
  }

  async prepareRemoval(): Promise<void> {
    await Promise.all(this.context.features.map((feature) => feature.beforeRemoval?.()));
  }

  /** `current`: the task with its latest status. */
  async remove(container: Container, current = this.task): Promise<void> {
    await this.prepareRemoval();
    if (!this.context.leaveToOthers(container, this.task.ID)) await this.context.disposal.remove(container, current);
  }

  /** Makes way for a new container, after this one did not start. */
  discard(container: Container): Promise<void> {
    return container.id === this.task.ReusedContainerID ? this.#reuse.giveBack(container) : this.remove(container);
  }

  private async createOrAdopt(config: ContainerConfig): Promise<Container> {
    const name = containerName(this.task);
    const rotated = await this.context.logRotation.apply(config, (error) =>
      this.context.logRotation.unrotated.set(this.task, messageOf(error)),
    );
    try {
      const id = await this.context.engine.create(name, rotated, (warning) => {
        this.warnings.push(warning);
        this.context.log.warn('the engine ignores an option of a container', { task: this.task.ID, warning });
      });
      this.id = id;
      return createdContainer(id, name, config);
    } catch (error) {
      if (codeOf(error) !== 'name-conflict') throw error;
      const found = this.adopt(await this.context.engine.inspect(name));
      if (found === undefined) throw error; // not a container of this task
      return found;
    }
  }

  #isOwn(found: Pick<Container, 'labels'> | undefined): boolean {
    return found?.labels[labelNames.taskID] === this.task.ID;
  }

  private adopt(found: Container | undefined): Container | undefined {
    if (found === undefined || !this.#isOwn(found)) return undefined;
    this.id = found.id;
    this.hasOwnVolumes ||= found.volumeNames?.some((name) => isAnonymousVolumeOf(this.task, name)) ?? false;
    if (found.id === this.task.ReusedContainerID) this.reusedAt ??= timestamp(this.context.clock);
    this.awaitsRestart &&= found.phase !== 'running';
    this.#isRestarted ||= this.awaitsRestart;
    return this.awaitsRestart ? { ...found, phase: 'created', started: false, exitCode: 0 } : found;
  }
}

const withMountsOf = ({ HostConfig: { Mounts } }: ContainerConfig, config: ContainerConfig): ContainerConfig =>
  Mounts ? { ...config, HostConfig: { ...config.HostConfig, Mounts } } : config;

const isAnonymousVolumeOf = ({ KeptVolumes }: Task, name: string) =>
  isGeneratedName(name) && !KeptVolumes?.Mounts.some(({ Source }) => Source === name);

const isUnavailable = (error: unknown) => codeOf(error) === 'unavailable';

/** A container that was just created, described without asking the engine. */
function createdContainer(
  id: string,
  name: string,
  config: Pick<ContainerConfig, 'Labels' | 'Hostname' | 'StopTimeout'>,
): Container {
  return {
    id,
    name,
    labels: config.Labels,
    hostname: config.Hostname ?? '',
    phase: 'created',
    started: false,
    pid: 0,
    exitCode: 0,
    error: '',
    health: '',
    stopGrace_ms: (config.StopTimeout ?? 0) * 1000,
    bindings: [],
    autoRemove: false,
    address: '',
    networks: [],
  };
}

/** An engine tries this many ports where it may choose any. Of a range, those before 28 try one at each start. */
const portAttempts_max = 10;

/** Whether a start has failed on a port that the engine chose, and that another program or container has. */
function isChosenPortInUse({ Spec }: Task, error: unknown): boolean {
  const port = /:(\d+): bind: address already in use/.exec(messageOf(error))?.[1];
  return port !== undefined && !Spec?.EndpointPorts.some(({ PublishedPort }) => PublishedPort === Number(port));
}
