import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { DaemonProcess } from '../../test/helpers/daemon-process.js';
import { freePort } from '../../test/helpers/net.js';
import type { FleetProcesses } from './cpu-cost.js';
import type { HollowNodes } from './hollow-nodes.js';

const managerCount = 3;
const callsAtOnce = 16;
const answer_ms_max = 30_000; // for a process to report its memory: a full collection takes a second

/** No name is a prefix of another: filters by name match prefixes. */
const nameOf = (service: number) => `fleet${String(service).padStart(6, '0')}`;

/** The garbage of hundreds of nodes comes together in one process: with Node's default it spends two fifths of its time on it. */
const youngMemory = '--max-semi-space-size=64';

/** Three real managers and the processes of hollow nodes that are their cluster. */
export class FleetCluster {
  readonly managers: DaemonProcess[] = [];
  /** The last of them has the nodes that will fall silent. */
  readonly hollow: ChildProcess[] = [];
  private readonly otherWork: ChildProcess[] = [];
  private readonly nodeOutput: string[] = [];
  private addresses: string[] = [];
  private token = '';
  /** Creations that were answered with "try again". */
  refusedCalls = 0;

  private constructor(
    private readonly directory: string,
    /** Where logs and processor profiles go; undefined: nowhere. */
    private readonly profile: string | undefined,
    private readonly reportsMemory: boolean,
    private readonly nodeFlags: readonly string[],
  ) {}

  /** `reportsMemory`: its processes can report their memory. `nodeFlags` go to Node in each of them. `installation`: of the managers. */
  static async start(
    profile: string | undefined,
    reportsMemory: boolean,
    nodeFlags: readonly string[],
    installation?: string,
  ): Promise<FleetCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'shoal-bench-fleet-'));
    const cluster = new FleetCluster(directory, profile, reportsMemory, nodeFlags);
    process.once('exit', () => {
      for (const { pid } of cluster.managers) if (pid !== undefined) process.kill(pid, 'SIGKILL'); // those that were not stopped
      for (const child of cluster.hollow) child.kill('SIGCONT'); // to notice that this process is gone
      if (profile !== undefined)
        for (const [at, { output }] of cluster.managers.entries())
          writeFileSync(join(profile, `manager${at}.log`), output);
      rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
    });
    await cluster.startManagers(installation);
    return cluster;
  }

  private get flags(): string[] {
    return [
      ...this.nodeFlags,
      ...(this.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${this.profile}`]),
      ...(this.reportsMemory ? ['--expose-gc', '--import', new URL('./report-memory.js', import.meta.url).href] : []),
    ];
  }

  private async startManagers(installation: string | undefined): Promise<void> {
    for (let at = 0; at < managerCount; at++) {
      const address = `127.0.0.1:${await freePort()}`;
      const directory = await mkdtemp(join(this.directory, 'manager-'));
      const flags = [...this.flags, '--import', new URL('./report-blocks.js', import.meta.url).href];
      const manager = new DaemonProcess(directory, address, 'api.sock', flags, ['--publish-addr', `127.2.0.${at + 1}`]);
      manager.answerTimeout_ms = 120_000; // an overloaded manager is measured, not given up
      if (installation) manager.installation = installation;
      this.addresses.push(address);
      this.managers.push(manager);
      await manager.start();
      if (manager.exitCode !== null) throw new Error(`a manager did not start: ${manager.output}`);
    }
    const [first, ...others] = this.managers as [DaemonProcess, ...DaemonProcess[]];
    await first.ok('POST', '/swarm/init', { ListenAddr: first.address, AdvertiseAddr: first.address });
    const { JoinTokens } = await first.ok('GET', '/swarm');
    for (const manager of others) {
      await manager.ok('POST', '/swarm/join', {
        ListenAddr: manager.address,
        AdvertiseAddr: manager.address,
        RemoteAddrs: [first.address],
        JoinToken: JoinTokens.Manager,
      });
    }
    this.token = JoinTokens.Worker;
  }

  /** As many hollow nodes as the sizes say, a process for each of these. Resolves once all have a session. */
  async startNodes(sizes: readonly number[]): Promise<void> {
    let firstNumber = 0;
    const starts: Promise<void>[] = [];
    for (const count of sizes) {
      starts.push(this.startHollow({ count, firstNumber, token: this.token, managers: this.addresses }));
      firstNumber += count;
    }
    await Promise.all(starts);
  }

  private async startHollow(nodes: HollowNodes): Promise<void> {
    const child = fork(new URL('./hollow-nodes.js', import.meta.url), [JSON.stringify(nodes)], {
      execArgv: [youngMemory, ...this.flags],
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    });
    const at = this.hollow.push(child) - 1;
    child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.nodeOutput[at] = (this.nodeOutput[at] ?? '') + text;
    });
    const [end] = (await Promise.race([once(child, 'message'), once(child, 'exit')])) as [unknown];
    if (end !== 'joined') throw new Error(`a process of hollow nodes ended with ${end}`);
  }

  /** The fleet's processes by their current role. */
  async processesByRole(): Promise<FleetProcesses> {
    const list = await this.anyManager.ok('GET', '/nodes?filters={"role":["manager"]}');
    const leads = (list as { ManagerStatus?: { Leader?: boolean; Addr: string } }[]).find(
      (one) => one.ManagerStatus?.Leader,
    );
    const isLeader = (manager: DaemonProcess) => manager.address === leads?.ManagerStatus?.Addr;
    return {
      leader: this.managers.filter(isLeader),
      followers: this.managers.filter((manager) => !isLeader(manager)),
      nodes: this.hollow,
    };
  }

  /** The manager that is polled: not the leader, as long as the first one leads. */
  get anyManager(): DaemonProcess {
    return this.managers.at(-1) as DaemonProcess;
  }

  /** How long a node may be silent is three times this. */
  async setHeartbeat(seconds: number): Promise<void> {
    const { Spec, Version } = await this.anyManager.ok('GET', '/swarm');
    const Dispatcher = { HeartbeatPeriod: seconds * 1e9 };
    await this.anyManager.ok('POST', `/swarm/update?version=${Version.Index}`, { ...Spec, Dispatcher });
  }

  /** How often the managers have logged this so far. */
  timesLogged(message: string): number {
    return this.managers.reduce((sum, { output }) => sum + output.split(`"message":"${message}"`).length - 1, 0);
  }

  /** The longest block of a manager's event loop that ended after this `profileTime`: see report-blocks.ts. */
  longestBlock(since: number): { elapsed_ms: number; own_ms: number } {
    const blocks = this.managers
      .flatMap(({ output }) => [...output.matchAll(/^blocked: (\d+) (\d+) (\d+)$/gm)])
      .filter((block) => Number(block[3]) > since);
    const longest = (field: number) => blocks.reduce((most, block) => Math.max(most, Number(block[field])), 0);
    return { elapsed_ms: longest(1), own_ms: longest(2) };
  }

  /** From now on other processes take this share of all cores. Needs root. */
  takeCPU(share: number): void {
    for (let core = 0; core < availableParallelism(); core++)
      this.otherWork.push(fork(new URL('./other-work.js', import.meta.url), [String(share)]));
  }

  /** Tasks that have a successor, without those of the nodes from number `firstLost` on. */
  async replacedTasks(firstLost: number): Promise<number> {
    const nodes: { ID: string; Description: { Hostname: string } }[] = await this.anyManager.ok('GET', '/nodes');
    const lost = nodes.filter(({ Description }) => Number(Description.Hostname?.replace('hollow', '')) >= firstLost);
    const lostIDs = new Set(lost.map(({ ID }) => ID));
    const tasks: { NodeID: string }[] = await this.anyManager.ok(
      'GET',
      '/tasks?filters={"desired-state":["shutdown"]}',
    );
    return tasks.filter(({ NodeID }) => !lostIDs.has(NodeID)).length;
  }

  async readyNodes(): Promise<number> {
    const list = (await this.anyManager.ok('GET', '/nodes')) as { Status: { State: string } }[];
    return list.filter((node) => node.Status.State === 'ready').length;
  }

  async runningTasks(): Promise<number> {
    const list = (await this.anyManager.ok('GET', '/services?status=true')) as {
      ServiceStatus: { RunningTasks: number };
    }[];
    return list.reduce((sum, { ServiceStatus }) => sum + ServiceStatus.RunningTasks, 0);
  }

  /** Tasks of one service that run: cheap, however large the cluster. */
  async runningTasksOf(service: number): Promise<number> {
    const filters = JSON.stringify({ name: [nameOf(service)] });
    const [found] = (await this.anyManager.ok('GET', `/services?status=true&filters=${filters}`)) as {
      ServiceStatus: { RunningTasks: number };
    }[];
    return found?.ServiceStatus.RunningTasks ?? 0;
  }

  /** Creates a service without tasks whose image has no digest, so that the manager looks it up. */
  async lookUpImage(Image: string): Promise<void> {
    const spec = {
      Name: Image.split(':')[0],
      TaskTemplate: { ContainerSpec: { Image } },
      Mode: { Replicated: { Replicas: 0 } },
    };
    const { Warnings } = await this.anyManager.ok('POST', '/services/create', spec);
    if (Warnings?.length > 0) throw new Error(`not every node answered: ${Warnings[0]}`);
  }

  /** Whether the manager finds the image on that node: it then refuses to look the name up in a registry. */
  async findsImageOn(hostname: string, image: string): Promise<boolean> {
    const { body } = await this.anyManager.call('GET', `/distribution/${image}/json`);
    return String(body.message).includes(`node ${hostname}:`);
  }

  /** Creates the services, through all managers in turn. */
  createServices(services: number, replicas: number): Promise<void> {
    return this.onAll(services, async (manager, at) => {
      const spec = {
        Name: nameOf(at),
        TaskTemplate: { ContainerSpec: { Image: `web@sha256:${'0'.repeat(64)}` } },
        Mode: { Replicated: { Replicas: replicas } },
      };
      for (let isRepeated = false; ; isRepeated = true) {
        const { status, body } = await manager.call('POST', '/services/create', spec);
        if (status < 300 || (isRepeated && status === 409)) return; // 409: the call before it has made the service after all
        if (status !== 503) throw new Error(`POST /services/create: ${status} ${JSON.stringify(body)}`);
        this.refusedCalls++;
        await sleep(500);
      }
    });
  }

  removeServices(services: number): Promise<void> {
    return this.onAll(services, async (manager, at) => {
      await manager.ok('DELETE', `/services/${nameOf(at)}`);
    });
  }

  /** Makes so many calls, several at once, through all managers in turn. */
  async onAll(count: number, call: (manager: DaemonProcess, at: number) => Promise<void>): Promise<void> {
    let next = 0;
    const client = async () => {
      while (next < count) {
        const at = next++;
        await call(this.managers[at % this.managers.length] as DaemonProcess, at);
      }
    };
    await Promise.all(Array.from({ length: callsAtOnce }, client));
  }

  /** Containers on all hollow nodes. */
  async containers(): Promise<number> {
    const counts = this.hollow.map((child) => this.ask<number>(child, 'count'));
    return (await Promise.all(counts)).reduce((sum, one) => sum + one, 0);
  }

  /** See the end of hollow-nodes.ts. */
  async ask<T>(child: ChildProcess, question: 'count' | 'entries'): Promise<T> {
    const answer = once(child, 'message');
    child.send(question);
    return (await answer)[0] as T;
  }

  /** Memory of managers and processes of nodes after a collection, in MB: JavaScript's heap, and external memory. */
  async heapSizes(): Promise<{ managers: string[]; nodes: string[] }> {
    const managers = this.managers.map((manager) => readHeapSize(manager.pid, () => manager.output));
    const nodes = this.hollow.map(({ pid }, at) => readHeapSize(pid, () => this.nodeOutput[at] ?? ''));
    return { managers: await Promise.all(managers), nodes: await Promise.all(nodes) };
  }

  /** Suspends the nodes of the last process; their connections stay open. */
  suspendLostNodes(): void {
    this.hollow.at(-1)?.kill('SIGSTOP');
  }

  async end(): Promise<void> {
    this.hollow.at(-1)?.kill('SIGCONT');
    for (const child of [...this.hollow, ...this.otherWork]) if (child.connected) child.disconnect();
    await Promise.all(this.managers.map((manager) => manager.end('SIGTERM')));
    await rm(this.directory, { recursive: true, force: true });
  }
}

/** Has one process report its memory; see report-memory.ts. */
async function readHeapSize(pid: number | undefined, output: () => string): Promise<string> {
  const reports = () => [...output().matchAll(/held: (\d+) (\d+)/g)];
  const before = reports().length;
  process.kill(pid as number, 'SIGUSR2');
  const asked_ms = performance.now();
  while (reports().length === before) {
    if (performance.now() - asked_ms > answer_ms_max) throw new Error(`process ${pid} does not say what it holds`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  const [, heap, beside] = reports().at(-1) as RegExpMatchArray;
  return [heap, beside].map((bytes) => (Number(bytes) / 2 ** 20).toFixed(1)).join(' + ');
}
