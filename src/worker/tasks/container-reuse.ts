import { pause } from '../../model/async/pause.js';
import { codeOf, messageOf } from '../../model/errors.js';
import { containerName } from '../../model/task/task-names.js';
import type { Task } from '../../model/types.js';
import { lackingHttpPorts } from '../container/http-ports.js';
import { labelNames } from '../container/labels.js';
import { type Container, type ContainerConfig, hostAddressesIn } from '../engine/container.js';
import type { AttachedNetwork } from '../networks/node-networks.js';
import type { TaskContext } from './task-context.js';

const poll_ms = 200;
/** A prune takes a stopped container, so its files are saved unless it is about to start. Longer than the default restart delay. */
const unsavedWait_ms_max = 10_000;

/** Makes the container of an earlier task (Task.ReusedContainerID) this task's. Labels cannot change, so its name says whose it is: see `currentLabels`. */
export class ContainerReuse {
  #formerName: string | undefined;
  #isGivenUp = false;

  constructor(
    private readonly task: Task,
    private readonly context: TaskContext,
  ) {}

  /** The container, once it has stopped and its last task has ended. Undefined if the task needs a new one, or `signal` was aborted. */
  async find(signal: AbortSignal): Promise<Container | undefined> {
    const { engine, clock } = this.context;
    const { ID, ServiceID, ReusedContainerID: id } = this.task;
    if (!id || this.#isGivenUp) return undefined;
    for (; !signal.aborted; await pause(clock, poll_ms, signal)) {
      if (this.context.isHeldByAnother(id, ID)) continue;
      const found = await engine.inspect(id).catch((error) => this.#giveUp(error));
      // Its ID comes from a report, which may be false.
      if (!found?.started || found.labels[labelNames.serviceID] !== ServiceID) return undefined;
      if (found.phase !== 'running') return found;
    }
    return undefined;
  }

  /** Whether the container has the volumes, ports and addresses of one that is created from `config`. They can change without the spec. */
  suits(
    container: Container,
    task: Task,
    { HostConfig: { Mounts = [], PortBindings = {} } }: ContainerConfig,
  ): boolean {
    const { node, filtersByNftables } = this.context;
    const volumes = Mounts.flatMap(({ Type, Source }) => (Type === 'volume' && Source) || []);
    const onceStarted = { ...container, address: container.networks.length > 0 ? 'pending' : '' };
    const hasAddresses = ([port, wanted]: [string, Set<string>]) =>
      container.requestedAddresses?.get(port)?.isSubsetOf(wanted) ?? true;
    return (
      hostAddressesIn(PortBindings).entries().every(hasAddresses) &&
      volumes.every((name) => container.volumeNames?.includes(name)) &&
      lackingHttpPorts(task, onceStarted, node, filtersByNftables()).length === 0
    );
  }

  /** Gives the container the task's addresses, and then its name. Resolves with false if the engine refuses. */
  async take(container: Container, attached: readonly AttachedNetwork[]): Promise<boolean> {
    const { engine, features, changeLimiter, clock, disposal } = this.context;
    if (Date.parse(this.task.StartAfter) - clock.now() > unsavedWait_ms_max)
      await disposal.trySave(container.id, this.task);
    for (const feature of features) await feature.beforeReuse?.(container);
    this.#formerName = container.name;
    await changeLimiter
      .run(async () => {
        for (const endpoint of attached) {
          await engine.disconnectNetwork(endpoint.name, container.id);
          await engine.connectNetwork(endpoint.network, container.id, endpoint);
        }
        await engine.rename(container.id, containerName(this.task));
      })
      .catch((error) => this.#giveUp(error));
    return !this.#isGivenUp;
  }

  /** For a container that does not start. If a new one does not either, the container was not at fault, and the next task tries it again. */
  async giveBack({ id, labels }: Container): Promise<void> {
    this.#isGivenUp = true;
    await this.context.engine.rename(id, this.#formerName ?? labels[labelNames.taskName]!);
  }

  #giveUp(error: unknown): undefined {
    if (codeOf(error) === 'unavailable') throw error;
    this.context.log.warn('cannot reuse the container of a task', { task: this.task.ID, reason: messageOf(error) });
    this.#isGivenUp = true;
  }
}
