import assert from 'node:assert/strict';
import type { Clusters } from '../../src/features/migration/takeover/groups.js';
import type { Side } from '../../src/features/migration/takeover/record.js';
import type { TakeoverStep } from '../../src/features/migration/takeover/step.js';
import type { Node, Service, ServiceSpec, Task } from '../../src/model/api-types.js';
import { importHoldConstraint } from '../../src/model/service/import-hold.js';
import { isGlobal, isJob } from '../../src/model/service/service-mode.js';

const hosts = ['a', 'b', 'c'];
const asSent = <T>(value: T): T => JSON.parse(JSON.stringify(value));

/** As much of an orchestrator as a takeover relies on. A task takes a tick to start, and one to stop. The id of a node is its host name. */
class SmallCluster {
  nodes: Node[] = hosts.map((ID) => ({
    ID,
    Description: { Hostname: ID },
    Spec: { Role: 'manager', Availability: 'active' },
    Status: { State: 'ready' },
  }));
  services: Service[] = [];
  tasks: Task[] = [];
  /** Services whose tasks are rejected. */
  broken: string[] = [];
  #count = 0;

  constructor(readonly side: Side) {}

  service(name: string): Service {
    return this.services.find(({ ID }) => ID === name) ?? assert.fail(`${this.side} has no service ${name}`);
  }

  create(Spec: ServiceSpec): void {
    this.services = [
      ...this.services.filter(({ ID }) => ID !== Spec.Name),
      { ID: Spec.Name, Version: { Index: 1 }, Spec: asSent(Spec) },
    ];
  }

  /** The tasks of a service that have a container. */
  containers(name: string): Task[] {
    return this.tasks.filter(
      ({ ServiceID, Status }) => ServiceID === name && ['starting', 'running'].includes(Status!.State!),
    );
  }

  serving(name: string): Task[] {
    return this.containers(name).filter(
      ({ DesiredState, Status }) => DesiredState === 'running' && Status!.State === 'running',
    );
  }

  tick(): void {
    this.tasks = this.tasks.filter(({ Status }) => Status!.State !== 'rejected');
    for (const task of this.tasks)
      if (!this.services.some(({ ID }) => ID === task.ServiceID)) task.DesiredState = 'shutdown';
    for (const { NodeID, DesiredState, Status } of this.tasks) if (this.#isUp(NodeID)) Status!.State = DesiredState;
    this.tasks = this.tasks.filter(({ Status }) => Status!.State !== 'shutdown');
    for (const service of this.services) this.#reconcile(service);
  }

  #isUp(host: string | undefined): boolean {
    return this.nodes.some(({ ID, Status }) => ID === host && Status?.State === 'ready');
  }

  #reconcile({ ID = '', Spec = {} }: Service): void {
    const { Constraints = [], MaxReplicas } = Spec.TaskTemplate?.Placement ?? {};
    const satisfies = (host: string, one: string) =>
      one.includes('!=') ? !one.endsWith(`=${host}`) : one.endsWith(`=${host}`);
    const allowed = hosts.filter((host) => this.#isUp(host) && Constraints.every((one) => satisfies(host, one)));
    const replicas = isGlobal(Spec.Mode) ? allowed.length : (Spec.Mode?.Replicated?.Replicas ?? 1);
    const wanted = () => this.tasks.filter((task) => task.ServiceID === ID && task.DesiredState !== 'shutdown');
    for (const task of wanted()) {
      const awaitsSuccessor = this.side === 'shoal' && !isGlobal(Spec.Mode) && this.#isUp(task.NodeID);
      if (!allowed.includes(task.NodeID!) && !awaitsSuccessor) task.DesiredState = 'shutdown';
    }
    for (const task of wanted().slice(replicas)) task.DesiredState = 'shutdown';
    const load = (host: string) => wanted().filter(({ NodeID }) => NodeID === host).length;
    const hasHostPort = Spec.EndpointSpec?.Ports?.some(({ PublishMode }) => PublishMode === 'host');
    for (let Slot = 1; wanted().length < replicas; Slot++) {
      if (wanted().some((task) => task.Slot === Slot)) continue;
      // The clusters prefer different nodes, so that none finds data by chance.
      const [NodeID] = (this.side === 'docker' ? [...allowed] : [...allowed].reverse()).sort(
        (a, b) => load(a) - load(b),
      );
      if (NodeID === undefined || load(NodeID) >= (hasHostPort ? 1 : MaxReplicas || replicas)) return;
      const Status = this.broken.includes(ID)
        ? { State: 'rejected' as const, Err: 'No such image' }
        : { State: 'starting' as const };
      this.tasks.push({
        ID: String(this.#count++),
        Name: `${ID}.${Slot}`,
        ServiceID: ID,
        NodeID,
        Slot,
        Status,
        Spec: Spec.TaskTemplate,
        DesiredState: isJob(Spec.Mode) ? 'complete' : 'running',
      });
    }
  }
}

/** A Docker Swarm with these services on the hosts a, b and c, and an empty cluster of Shoal. */
export class SimulatedTakeover {
  readonly docker = new SmallCluster('docker');
  readonly shoal = new SmallCluster('shoal');
  /** Called after each tick. */
  check: () => void = () => {};

  constructor(specs: readonly ServiceSpec[]) {
    for (const spec of specs) this.docker.create(spec);
    this.docker.tick();
    this.docker.tick();
  }

  read(): Clusters {
    const copy = ({ nodes, services, tasks }: SmallCluster) => ({
      nodes,
      services: services.map((one) => ({ ...one })),
      tasks,
    });
    const networks = ['front', 'back'].map((Id) => ({ Id, Name: Id, Driver: 'overlay', Scope: 'swarm' }));
    const member = { apiVersion: 'v1.41', nodeID: 'a', architecture: '' };
    return {
      docker: { ...copy(this.docker), ...member, networks, secrets: [], configs: [] },
      shoal: copy(this.shoal),
      now: 0,
    };
  }

  setState(host: string, State: 'ready' | 'down'): void {
    for (const { nodes } of [this.docker, this.shoal]) nodes.find(({ ID }) => ID === host)!.Status = { State };
  }

  apply(step: TakeoverStep): void {
    if (step.kind === 'create') this[step.side].create(step.spec);
    if (step.kind === 'import') {
      const hold = step.request.Hold && { Placement: { Constraints: [importHoldConstraint] } };
      for (const { Spec } of step.request.Services ?? [])
        this.shoal.create({ ...Spec, TaskTemplate: { ...Spec?.TaskTemplate, ...hold } });
    }
    if (!('deployment' in step)) return;
    const cluster = this[step.deployment.side];
    const service = cluster.service(step.deployment.name);
    if (step.kind === 'remove') cluster.services = cluster.services.filter((one) => one !== service);
    else if (step.kind === 'stop-task') cluster.tasks = cluster.tasks.filter(({ ID }) => ID !== step.taskID);
    else {
      assert.deepEqual(step.deployment.service.Version, service.Version, 'update out of sequence');
      assert.ok(!isJob(step.spec.Mode), 'an update runs a job again');
      Object.assign(service, {
        PreviousSpec: service.Spec,
        Spec: asSent(step.spec),
        Version: { Index: service.Version!.Index! + 1 },
      });
    }
  }

  /** Follows a plan, for at most `limit` steps, waits among them. Returns what is left to do next. */
  run(plan: (clusters: Clusters) => TakeoverStep[], limit = 400): TakeoverStep[] {
    for (let left = limit; ;) {
      const steps = plan(this.read());
      if (steps.length === 0 || left <= 0) return steps;
      for (const step of steps.slice(0, left)) this.apply(step);
      left -= steps.length;
      this.docker.tick();
      this.shoal.tick();
      this.check();
    }
  }
}
