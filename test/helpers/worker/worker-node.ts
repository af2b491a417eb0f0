import { createLogger, transports } from 'winston';
import type { Clock } from '../../../src/model/async/clock.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../src/model/errors.js';
import { NodeLimitations } from '../../../src/model/node/node-limitations.js';
import { seededRandom } from '../../../src/model/random.js';
import type {
  AssignmentsInit,
  ConfigInit,
  ContainerSpecInit,
  SecretInit,
  Task,
  TaskInit,
  TaskState,
  TaskStatus,
} from '../../../src/model/types.js';
import type { Engine } from '../../../src/worker/engine/engine.js';
import { NodeNetworks } from '../../../src/worker/networks/node-networks.js';
import { Agent, type AgentOptions } from '../../../src/worker/tasks/agent.js';

export const silentLog = createLogger({ silent: true, transports: [new transports.Console()] });

/** A task id in the cluster's format. */
export const taskID = (number: number) => `task${number.toString(36).padStart(21, '0')}`;

/** A task of the service `web` as the dispatcher assigns it. */
export function assignedTask(number: number, nodeID: string, container: ContainerSpecInit, init: TaskInit = {}): Task {
  return complete('Task', {
    ID: taskID(number),
    ServiceID: 'service0000000000000000000',
    ServiceName: 'web',
    Slot: number,
    NodeID: nodeID,
    DesiredState: 'running',
    Status: { State: 'assigned' },
    ...init,
    Spec: { ContainerSpec: { Image: 'web', ...container }, ...init.Spec },
  });
}

/**
 * A worker without its session: assigns tasks to the agent and records its reports. The agent can be stopped and started, as when the
 * daemon restarts.
 */
export class WorkerNode {
  readonly tasks = new Map<string, Task>();
  /** All reported states by task. */
  readonly history = new Map<string, string[]>();
  readonly limitations: NodeLimitations;
  agent: Agent | undefined;
  /** Of the next `start`. */
  acceptsTunnelTraffic = false;
  features: AgentOptions['features'];
  restartsLocally = true;
  networks: NodeNetworks | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly clock: Clock,
    readonly id = 'node0000000000000000000001',
    private readonly memoryDirectory?: string,
    readonly address = '10.0.0.1',
  ) {
    this.limitations = new NodeLimitations(clock);
  }

  start(): Agent {
    this.networks = new NodeNetworks({
      nodeID: this.id,
      engine: this.engine,
      kernel: undefined,
      clock: this.clock,
      random: seededRandom(1),
      log: silentLog,
    });
    this.agent = new Agent({
      engine: this.engine,
      node: { id: this.id, hostname: 'host', address: this.address, acceptsTunnelTraffic: this.acceptsTunnelTraffic },
      clock: this.clock,
      random: seededRandom(1),
      log: silentLog,
      limitations: this.limitations,
      tmpfsDirectory: this.memoryDirectory,
      networks: this.networks,
      features: this.features,
      send: () => {},
      attachNetwork: () => Promise.reject(new ShoalError('unavailable', 'there are no managers')),
      report: (reports) => {
        for (const { taskID, status } of reports) this.recordStatus(taskID, status);
      },
    });
    return this.agent;
  }

  async stop(): Promise<void> {
    await this.agent?.stop();
    this.agent = undefined;
  }

  /** Sends a full set of assignments, as at the start of a session. */
  assignAll(data: { secrets?: SecretInit[]; configs?: ConfigInit[] } = {}): void {
    this.send({ Full: true, Tasks: [...this.tasks.values()], Secrets: data.secrets, Configs: data.configs });
  }

  /** Assigns a new or changed task. */
  assign(task: Task): string {
    this.tasks.set(task.ID, task);
    this.send({ Tasks: [task] });
    return task.ID;
  }

  setDesiredState(id: string, desired: TaskState): void {
    const task = this.tasks.get(id);
    if (task !== undefined) this.assign({ ...task, DesiredState: desired });
  }

  unassign(id: string): void {
    this.tasks.delete(id);
    this.send({ RemovedTaskIDs: [id] });
  }

  status(id: string): TaskStatus {
    const status = this.tasks.get(id)?.Status ?? this.last.get(id);
    if (status === undefined || status === null) throw new Error(`nothing is known of ${id}`);
    return status;
  }

  state(id: string): TaskState | '' {
    return this.status(id).State;
  }

  private readonly last = new Map<string, TaskStatus>();

  private recordStatus(id: string, status: TaskStatus): void {
    this.last.set(id, status);
    this.history.set(id, [...(this.history.get(id) ?? []), status.State]);
    const task = this.tasks.get(id);
    if (task !== undefined) this.tasks.set(id, { ...task, Status: status });
  }

  private send(init: AssignmentsInit): void {
    this.agent?.assign({
      Full: init.Full ?? false,
      Tasks: (init.Tasks ?? []) as Task[],
      RemovedTaskIDs: init.RemovedTaskIDs ?? [],
      Secrets: (init.Secrets ?? []).map((secret) => complete('Secret', secret)),
      RemovedSecretIDs: [],
      Configs: (init.Configs ?? []).map((config) => complete('Config', config)),
      RemovedConfigIDs: [],
      DataPathKeys: null,
      RotatesLogs: true,
      RestartsLocally: this.restartsLocally,
    });
  }
}
