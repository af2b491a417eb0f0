import assert from 'node:assert/strict';
import type { RequestContext } from '../../../../src/api/http/request-context.js';
import type { RunRequest } from '../../../../src/features/one-off/plan-task.js';
import { createTask } from '../../../../src/features/one-off/routes.js';
import { superviseRun } from '../../../../src/features/one-off/session.js';
import type { ProcessResult } from '../../../../src/features/task-access/process/protocol.js';
import { retryOnConflict } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { messageOf, ShoalError } from '../../../../src/model/errors.js';
import { newID } from '../../../../src/model/ids.js';
import { processClock } from '../../world.js';
import { apiOf } from '../features/api-calls.js';
import { SimulatedCommand } from '../features/command-line.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import { ScriptedScenario } from '../scripted-scenario.js';

export interface SimulatedRun {
  id: string;
  notices: string[];
  result?: ProcessResult;
  disconnect(): void;
}

const emptyRequest = {
  command: ['migrate'],
  entrypoint: [],
  env: [],
  user: '',
  workdir: '',
  image: '',
  registryAuth: '',
  node: '',
  hasInput: false,
  size: undefined,
  volumes: undefined,
};

/** Uses the daemon's own code for `shoal run`, without the streams. After every event: no run has started twice, started unattached, or gets traffic. */
export class Operator extends ScriptedScenario {
  /** By task ID: how often each of its containers was started. */
  private readonly starts = new Map<string, Map<object, number>>();
  private readonly attached = new Set<object | undefined>();

  get hosts() {
    return this.cluster.hosts;
  }
  get view() {
    return this.cluster.checks.latest()!;
  }

  async found(settings?: Record<string, string>): Promise<void> {
    for (const { engine } of this.hosts) engine.registry?.add('web:1');
    await this.cluster.found(settings);
    const { check } = this.world;
    this.world.check = () => {
      check();
      for (const { container } of this.containers()) {
        const id = taskOf(container);
        if (!this.starts.get(id)?.set(container, container.starts)) continue;
        assert.ok(this.startsOf({ id }) <= 1, `${container.name} runs twice`);
        assert.ok(container.starts === 0 || this.attached.has(container), `${container.name} runs without its client`);
        const isRouted = this.hosts.some(
          ({ process }) => process?.plane.routesTo(id) || process?.entrance.routesTo(id),
        );
        assert.ok(!isRouted, `${container.name} gets traffic`);
      }
    };
  }

  protected check(): void {}

  containers = () =>
    this.hosts.flatMap((host) => [...host.engine.containers.values()].map((container) => ({ host, container })));
  containerOf = ({ id }: { id: string }) => this.containers().find(({ container }) => taskOf(container) === id);
  startsOf = ({ id }: { id: string }) => [...this.starts.get(id)!.values()].reduce((sum, count) => sum + count, 0);
  isRunning = (run: { id: string }) => this.containerOf(run)?.container.phase === 'running';
  /** The running containers of a service's own tasks. */
  replicas = (name: string) =>
    this.containers().filter(
      ({ container }) =>
        container.phase === 'running' && container.name.startsWith(`${name}.`) && !this.starts.has(taskOf(container)),
    );
  wait = (time_s: number) => this.pass(time_s * 1000);

  async until(what: string, isDone: () => unknown, limit_s = 150): Promise<void> {
    await this.pass(limit_s * 1000, () => Boolean(isDone()));
    assert.ok(isDone(), `not within ${limit_s} s: ${what}`);
  }

  async shoal(line: string, expectedCode = 0): Promise<string> {
    const { code, output } = await new SimulatedCommand(this.world, this.cluster.leader!, '').run(line.split(/ +/));
    assert.equal(code, expectedCode, output);
    return output;
  }

  create = (name: string, flags = '') =>
    this.shoal(`service create --name ${name} --no-resolve-image --stop-grace-period 1s ${flags} web:1 serve`);

  /** The session dies with the daemon of `manager`. */
  begin(reference: string, fields: Partial<RunRequest> = {}, manager: Host = this.hosts[0]!): SimulatedRun {
    const gone = new AbortController();
    const run: SimulatedRun = { id: newID(this.world.random), notices: [], disconnect: () => gone.abort() };
    this.starts.set(run.id, new Map());
    const { process } = manager;
    const api = {
      ...apiOf(this.world, manager),
      clock: processClock(this.world, 1, () => manager.process === process),
    };
    const client = { gone: gone.signal, notice: (text: string) => void run.notices.push(text) };
    const attach = async () => {
      const { host, container } = this.containerOf(run) ?? assert.fail('no such container');
      this.attached.add(container);
      const tunnel = host.process;
      const relay = async (started: Promise<unknown>) => {
        started.catch(() => {});
        while (container.phase !== 'exited' && !run.result) {
          const isCut =
            !tunnel || host.process !== tunnel || this.view.get('Node', host.nodeID)?.Status?.State === 'down';
          if (isCut) throw new ShoalError('unavailable', 'the tunnel is closed');
          await new Promise<void>((resolve) => api.clock.after(200, resolve));
        }
      };
      return { relay, close() {} };
    };
    void retryOnConflict(() => createTask(api, {} as RequestContext, { ...emptyRequest, reference, ...fields }, run.id))
      .then((notices) => {
        run.notices.push(...notices);
        return superviseRun(api, run.id, client, attach);
      })
      .catch((thrown) => ({ error: messageOf(thrown) }))
      .then((result) => (run.result = result));
    return run;
  }

  async start(...args: Parameters<Operator['begin']>) {
    const run = this.begin(...args);
    await this.until('the run starts', () => run.result || this.isRunning(run));
    assert.equal(run.result, undefined);
    return Object.assign(run, this.containerOf(run)!);
  }

  /** Lets the command exit, and returns what its client is told. */
  async finish(run: SimulatedRun, exitCode = 0): Promise<ProcessResult> {
    const found = this.containerOf(run);
    found?.host.engine.exit(found.container.id, exitCode);
    await this.until('a result', () => run.result);
    await this.untilRemoved(run, 10);
    return run.result!;
  }

  async refusal(...args: Parameters<Operator['begin']>): Promise<string> {
    const run = this.begin(...args);
    await this.until('a refusal', () => run.result, 10);
    await this.untilRemoved(run, 10);
    assert.deepEqual([this.startsOf(run), run.result!.exitCode], [0, undefined]);
    return run.result!.error!;
  }

  untilRemoved = (run: SimulatedRun, limit_s?: number) =>
    this.until('the run is removed', () => !this.view.get('Task', run.id) && !this.containerOf(run), limit_s);
}
