import { LatestRequests } from '../../../src/features/https/entrance/latest-requests.js';
import { noLoad, type RequestCounts } from '../../../src/manager/usage/service-load.js';
import { type Random, seededRandom } from '../../../src/model/random.js';
import type { Service, Task } from '../../../src/model/types.js';
import { ReleasingCluster } from './releasing-cluster.js';

export const routed = (more = '') => `deploy: {labels: {shoal.http.host: shop.test, shoal.http.port: "80"}, ${more}}`;

/** What the tasks of a build do. */
export interface Program {
  /** The share of requests that fail, by the task's age in seconds. */
  errors?: (age_s: number) => number;
  exitsAfter_s?: number;
  /** Whether its tasks exit now. */
  exits?: () => boolean;
  /** Whether its tasks are out of rotation now. */
  isSpared?: () => boolean;
  exitState?: 'complete' | 'failed';
}

/** A cluster whose service `shop_web` has visitors, and a database beside it. Both act only in `visit`. */
export class VisitedCluster extends ReleasingCluster {
  requestsPerSecond = 20;
  /** All requests fail, whatever the build. */
  isDatabaseDown = false;
  silentNodes: string[] = [];
  readonly #programs = new Map<string, Program>();
  readonly #totals = new Map<string, RequestCounts>();
  readonly #random: Random;
  #latest = new LatestRequests();

  constructor(seed: number) {
    super(seed);
    this.#random = seededRandom(seed);
  }

  stored = (name = 'web'): Service => this.store.byName('Service', `shop_${name}`)!;

  /** The service's last release. */
  releaseOf = (name = 'web') => this.store.get('Release', this.stored(name).Release!.DeploymentID);

  /** Such as `2 watching`. */
  get state(): string {
    return `${this.buildOf(this.stored().Spec)} ${this.releaseOf()?.Phase}`;
  }

  get isDecided(): boolean {
    return /succeeded|rolled-back|failed|superseded/.test(this.state);
  }

  /** The builds of the tasks that run. */
  builds = (name = 'web'): string[] => this.running(name).map(({ Spec }) => this.buildOf({ TaskTemplate: Spec }));

  running(name = 'web'): Task[] {
    return [...this.store.tasksOfService(this.stored(name).ID)].filter(
      ({ Status, DesiredState }) => Status?.State === 'running' && DesiredState === 'running',
    );
  }

  /** Returns at once. `others`: more services. */
  async ship(build: string, program: Program = {}, settings = routed(), others = ''): Promise<void> {
    this.#programs.set(build, program);
    const db = `db: {image: "${this.push('db')}", volumes: ["data:/data"]}`;
    const file = `{volumes: {data: {}}, services: {web: {image: "${this.push(build)}", ${settings}}, ${db}, ${others}}}`;
    await this.change(`${this.deployment(file)} -d`, 0);
  }

  end({ ID }: Task, status: object = { State: 'failed' }): void {
    const Time = new Date(this.clock.now()).toISOString();
    const Operations = [{ Action: 'observe', Task: { ID, Status: { ...status, Timestamp: Time } } }];
    this.api.backend.commit({ Operations, Origin: 'dispatcher', Time });
  }

  /** On a single server, the proxy's counts go with the leader. */
  restartDaemon(): void {
    this.#latest = new LatestRequests();
    this.#totals.clear();
    this.load = noLoad;
    this.changeLeader();
  }

  /** Lets time pass until `isDone`, or for `seconds` at most. Returns how many have passed. */
  visit(seconds: number, isDone = () => false): number {
    const start_ms = this.clock.now();
    while (this.clock.now() - start_ms < seconds * 1000 && !isDone()) {
      const before_ms = this.clock.now();
      this.pass(0.1);
      this.#serve((this.clock.now() - before_ms) / 1000);
    }
    return (this.clock.now() - start_ms) / 1000;
  }

  visitWithoutDatabase(seconds: number): void {
    this.isDatabaseDown = true;
    this.visit(seconds);
    this.isDatabaseDown = false;
  }

  #serve(elapsed_s: number): void {
    const [tasks, chance] = [this.running(), () => this.#random.below(1e6) / 1e6];
    const traffic = tasks.map((task) => {
      const program = this.#programs.get(this.buildOf({ TaskTemplate: task.Spec })) ?? {};
      const age_s = (this.clock.now() - Date.parse(task.Status!.RunningAt)) / 1000;
      const isCutOff = this.isDatabaseDown || this.silentNodes.includes(task.NodeID);
      const errors = isCutOff ? 1 : (program.errors?.(age_s) ?? 0);
      const Requests = program.isSpared?.()
        ? 0
        : Math.floor((this.requestsPerSecond * elapsed_s) / tasks.length + chance());
      const Failed = Array.from({ length: Requests }).filter(() => chance() < errors).length;
      const { requests = 0, failed = 0 } = this.#totals.get(task.ID) ?? {};
      this.#totals.set(task.ID, { requests: requests + Requests, failed: failed + Failed });
      if (age_s >= (program.exitsAfter_s ?? Infinity) || program.exits?.())
        this.end(task, { State: program.exitState ?? 'failed' });
      return { ServiceID: task.ServiceID, TaskID: task.ID, Requests, Failed, OpenConnections: 0 };
    });
    this.#latest.add(traffic, this.clock.now());
    this.load = {
      ...noLoad,
      tasks: new Map(this.#totals),
      latest: this.#latest.list(),
      silentNodes: this.silentNodes,
    };
  }
}
