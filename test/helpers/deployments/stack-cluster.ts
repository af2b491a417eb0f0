import { createHash } from 'node:crypto';
import type { ControllerInputs } from '../../../src/manager/controllers/controller.js';
import { createControllers } from '../../../src/manager/controllers/leader-controllers.js';
import { ControllerSchedule } from '../../../src/manager/controllers/schedule.js';
import type { NamedImage } from '../../../src/manager/images/choose-image.js';
import { noLoad, type ServiceLoad } from '../../../src/manager/usage/service-load.js';
import { applyVolumeReport } from '../../../src/manager/volumes/reported-volumes.js';
import { namedVolumesOf } from '../../../src/manager/volumes/task-volumes.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { levelLabel, newestLevel } from '../../../src/model/feature-level.js';
import { newID } from '../../../src/model/ids.js';
import { type Random, seededRandom } from '../../../src/model/random.js';
import { reason } from '../../../src/model/reasons/reasons.js';
import { allowPrivilegedLabel } from '../../../src/model/service/container-options/node-requirements.js';
import { isScheduledJob } from '../../../src/model/service/schedule-labels.js';
import { isFinal, stateOrder } from '../../../src/model/task/task-states.js';
import type { OperationInit, Service, Task, TaskState } from '../../../src/model/types.js';
import { requestedDriverOf } from '../../../src/model/volume/storage.js';
import { ApiFixture, type FakeEngine } from '../api-fixture.js';
import { HostFiles } from '../manager/host-files.js';
import { ManualClock } from '../manual-clock.js';
import { localNodeID } from '../memory-backend.js';

/** The image whose tasks fail. */
export const brokenImage = 'broken:1';
const states: TaskState[] = ['assigned', 'preparing', 'ready', 'starting', 'running', 'complete'];
const workerStep_ms = 100;
const rounds_max = 5_000;

/** The real API, store and controllers, with three nodes whose tasks do as they are told. Time passes only in `settle`, `live` and `pass`. */
export class StackCluster {
  /** An hour after the generated schedules were due. */
  readonly clock = new ManualClock(Date.parse('2030-01-01T04:00:00Z'));
  readonly api: ApiFixture;
  readonly store;
  readonly hostFiles = new HostFiles();
  /** What every service is measured to have. Autoscaling looks at it only in `live`: no dry run can know the load to come. */
  load: ServiceLoad = noLoad;
  /** Raise it to have the registry's tags, and the local one, name other images. */
  pushes = 0;
  /** What a task's node has found under the name of its image, where that is not pinned. */
  imageOf: (task: Task) => string = () => '';
  imageDigestOf: (task: Task) => string | undefined = () => undefined;
  isBroken = (image: string): boolean => image.startsWith(brokenImage);
  /** What else a node reports of a task that begins to run. */
  statusAtStart = (_task: Task): object => ({});
  /** Whether the tasks of jobs do not complete. */
  keepsRunning = false;
  /** Whether nodes fail to pull it. */
  isUnavailable = (_image: string): boolean => false;
  /** What they report then. */
  pullError = '';
  /** In the registry. `path`: that of the request to the engine. */
  digestOf = (path: string): string | undefined =>
    `sha256:${createHash('sha256')
      .update(`${/[^/]*\/json/.exec(path)} ${this.pushes}`)
      .digest('hex')}`;
  /** Nodes have the routes up to this index, and stop no task that has left them later. */
  appliedRoutesIndex = Number.POSITIVE_INFINITY;
  engine!: FakeEngine;
  readonly #random: Random;
  #schedule!: ControllerSchedule;

  constructor(
    seed: number,
    private readonly inputs: Partial<ControllerInputs> = {},
  ) {
    this.#random = seededRandom(seed);
    this.api = new ApiFixture({}, this.clock, seededRandom(-seed));
    this.store = this.api.backend.proposer.store;
    this.changeLeader();
  }

  /** The controllers lose their memory. `without`: the name of one that does not run. */
  changeLeader(without = ''): void {
    const load = {
      of: (id: string): ServiceLoad => {
        const usage = [...this.store.tasksOfService(id)].map(({ ID }) => [ID, { cpus: 0, memory_bytes: 0 }] as const);
        return { ...this.load, usage: new Map(usage) };
      },
    };
    this.#schedule = new ControllerSchedule(
      createControllers({
        raftStatus: () => undefined,
        load,
        appliedRoutesIndex: () => this.appliedRoutesIndex,
        ...this.inputs,
      }).filter(({ name }) => name !== without),
      true,
    );
  }

  get host(): string {
    return `unix://${this.api.socket}`;
  }

  async start(): Promise<this> {
    const { backend } = await this.api.start();
    backend.initCluster().commit({ Operations: [{ Action: 'remove', Kind: 'Node', ID: localNodeID }] });
    for (const [at, ID] of [localNodeID, 'second', 'third'].entries()) {
      const Description = {
        Hostname: `node${at + 1}`,
        Platform: { OS: 'linux', Architecture: 'x86_64' },
        Resources: { NanoCPUs: 4e9, MemoryBytes: 8 * 2 ** 30 },
        Engine: { EngineVersion: '28.5.0', Labels: { [levelLabel]: String(newestLevel) } },
      };
      const Labels = { zone: at === 0 ? 'a' : 'b', ...(at > 0 && { [allowPrivilegedLabel.name]: 'true' }) };
      backend.addNode(
        { ID, Description, Spec: { Role: at ? 'worker' : 'manager', Availability: 'active', Labels } },
        '',
      );
    }
    const Description = { Name: 'outer', Driver: 'local' };
    backend.commit({ Operations: [{ Action: 'create', Volume: { ID: 'external', NodeID: 'second', Description } }] });
    backend.images = {
      lookUp: async (image) => ({ found: this.#localImages(image), silent: [] }),
      keep: async () => {},
    };
    await this.#addEngine();
    this.store.watch((commit) => this.#schedule.recordCommit(commit, this.store));
    // As a leader does, it plans between two requests.
    const { proposer } = backend;
    proposer.propose = async (transaction) => {
      const result = proposer.commit(transaction);
      this.clock.skip(1);
      this.#plan(false);
      return result;
    };
    this.settle();
    return this;
  }

  /** `local:1` was built on a worker. */
  #localImages(image: string): NamedImage[] {
    const [key, namedAt_ms] = [`sha256:${String(this.pushes).padEnd(64, 'a')}`, this.pushes + 1];
    const built = { nodeID: 'second', key, platform: 'linux/amd64', digest: '', namedAt_ms, isCopy: false };
    return image === 'local:1' ? [{ ...built, origin: 'local' }] : [];
  }

  /** An engine without networks and images, whose registry has every image. */
  async #addEngine(): Promise<void> {
    const engine = await this.api.addEngine();
    this.engine = engine;
    const { engines } = this.api.backend;
    for (const node of ['second', 'third']) engines.set(node, engines.get('')!);
    engine.responseHeaders['Api-Version'] = '1.47';
    engine.handle = ({ url = '' }, response) => {
      const digest = this.digestOf(url);
      const answers: [RegExp, unknown][] = [
        [/\/(?:networks|containers\/json)(?:\?|$)/, []],
        [/\/info$/, {}],
        [/\/distribution\//, digest && { Descriptor: { digest }, Platforms: [{ architecture: 'amd64', os: 'linux' }] }],
      ];
      const answer = answers.find(([path]) => path.test(url))?.[1];
      response.writeHead(answer === undefined ? 404 : 200, { 'Content-Type': 'application/json' });
      response.end(JSON.stringify(answer ?? { message: 'nothing here' }));
    };
  }

  services(): Service[] {
    return [...this.store.list('Service')];
  }

  /** Until nothing is left to do but what is due at planned times, or follows from the load. A scheduled run goes on meanwhile. */
  settle(): void {
    let stepsOfReleases = 0;
    for (let round = 0; round < rounds_max; round++) {
      const hasPlanned = this.#plan(false);
      if (this.#work(false) || hasPlanned) continue;
      // Long enough for evidence, and too short for a verdict on tasks without a node.
      const isUndecided = [...this.store.list('Release')].some(({ Phase }) =>
        /rolling|comparing|reverting/.test(Phase),
      );
      if (isUndecided && stepsOfReleases++ < 6) {
        this.clock.skip(500);
        continue;
      }
      const isObserving = this.services().some(({ CanaryStatus }) => CanaryStatus?.State === 'observing');
      const wakeAt = this.#schedule.nextWakeAt({ withPeriodic: false }) ?? Number.POSITIVE_INFINITY;
      const wait_ms = isObserving ? 1_000 : wakeAt - this.clock.now();
      if (wait_ms > 600_000) return;
      this.clock.skip(Math.max(0, wait_ms));
    }
    throw new Error('the cluster does not come to rest');
  }

  /** Lets some seconds pass, in which services are scaled and scheduled runs end. */
  live(seconds: number): void {
    this.pass(seconds);
    this.settle();
  }

  /** As `live`, without coming to rest afterwards. */
  pass(seconds: number): void {
    for (const end = this.clock.now() + seconds * 1_000; this.clock.now() < end;) {
      this.#plan(true);
      if (!this.#work(true)) this.clock.skip(1_000);
    }
  }

  #plan(withLoad: boolean): boolean {
    const planned = new Set<unknown>();
    let hasChanged = false;
    for (;;) {
      const now = this.clock.now();
      const controller = this.#schedule.next(now);
      if (controller === undefined || planned.has(controller)) return hasChanged || controller !== undefined;
      planned.add(controller);
      const isHeld = controller.name === 'autoscaling' && !withLoad;
      const plan = isHeld ? { transactions: [], wakeAt: now + 1_000 } : controller.plan(this.store, now, this.#random);
      this.#schedule.recordPlan(controller, plan.wakeAt);
      for (const transaction of plan.transactions) this.api.backend.commit(transaction);
      hasChanged ||= plan.transactions.length > 0;
    }
  }

  /** Takes each task one state further. Whether any moved. */
  #work(endsRuns: boolean): boolean {
    this.clock.skip(workerStep_ms);
    const Time = new Date(this.clock.now()).toISOString();
    const Operations = [...this.store.list('Task')].flatMap((task): OperationInit[] => {
      const State = this.#nextState(task, endsRuns);
      const Reasons = State === 'rejected' ? [reason('image-unavailable', { image: '' })] : [];
      const Status = {
        State,
        Reasons,
        Err: State === 'rejected' ? this.pullError : '',
        Timestamp: Time,
        Image: this.imageOf(task),
        ImageDigest: this.imageDigestOf(task),
        ...(State === 'running' && this.statusAtStart(task)),
      };
      return State ? [{ Action: 'observe', Task: { ID: task.ID, Status } }] : [];
    });
    Operations.push(...this.hostFiles.reports(this.store));
    if (Operations.length === 0) return false;
    this.api.backend.commit({ Operations, Origin: 'dispatcher', Time });
    this.#reportVolumes(Time);
    return true;
  }

  /** An engine creates the volumes of a task with its container. */
  #reportVolumes(Time: string): void {
    for (const { ID } of this.store.list('Node')) {
      const prepared = [...this.store.tasksOfNode(ID)].filter(({ Status }) => Status?.State === 'ready');
      const requested = prepared
        .flatMap((task) => namedVolumesOf(this.store, task))
        .map(({ mount }) =>
          complete('VolumeDescription', {
            Name: mount.Source,
            ...requestedDriverOf(mount),
            Labels: mount.VolumeOptions?.Labels ?? {},
          }),
        );
      const all = [...requested, ...[...this.store.volumesOfNode(ID)].map(({ Description }) => Description!)];
      const Volumes = [...new Map(all.map((volume) => [volume.Name, volume])).values()];
      const report = { Volumes, Removed: [], IsIncomplete: false };
      const Operations = applyVolumeReport(this.store, ID, report, () => newID(this.#random));
      if (Operations.length > 0) this.api.backend.commit({ Operations, Origin: 'dispatcher', Time });
    }
  }

  #nextState(
    { NodeID, Status, DesiredState, Spec, ServiceID, Version }: Task,
    endsRuns: boolean,
  ): TaskState | undefined {
    const state = Status?.State ?? '';
    if (NodeID === '' || isFinal(state)) return undefined;
    if (stateOrder(DesiredState) >= stateOrder('shutdown'))
      return Version!.Index > this.appliedRoutesIndex ? undefined : 'shutdown';
    const next = states.find((one) => stateOrder(one) > stateOrder(state));
    if (next === undefined || stateOrder(next) > stateOrder(DesiredState)) return undefined;
    if (next === 'ready' && this.isUnavailable(Spec?.ContainerSpec?.Image ?? '')) return 'rejected';
    if (next === 'running' && this.isBroken(Spec?.ContainerSpec?.Image ?? '')) return 'failed';
    const isRun = isScheduledJob(this.store.get('Service', ServiceID)?.Spec?.Labels ?? {});
    return next === 'complete' && (this.keepsRunning || (isRun && !endsRuns)) ? undefined : next;
  }
}
