import type { Clock } from '../../model/async/clock.js';
import { isPortWithheld } from '../../model/task/readiness.js';
import type { LiveTask, LiveTasks, PeerTasksHandlers, Task, TaskAddress } from '../../model/types.js';
import type { OwnTasks } from '../../network/reachability/task-watch.js';
import { directAddressProtocol } from '../../network/routes/network-table.js';

/** An engine that stops ends all of its containers at once. */
const batch_ms = 20;
/** The cluster port must have room for the sessions and Raft connections that end an outage. */
const streams_max = 256;
/** A peer that reads slowly catches up at its next request. */
const queuedResponses_max = 4;

/** What this node's tasks serve, for itself and for peers while they have no manager. It does no work while nobody listens. */
export class LiveTaskFeed implements OwnTasks {
  readonly #listeners = new Set<() => void>();
  #current: LiveTasks | undefined;
  #cancelBatch: (() => void) | undefined;

  /** `tasks`: undefined before the first assignment. */
  constructor(
    private readonly agent: { readonly tasks: readonly Task[] | undefined; engineError(): string },
    private readonly clock: Clock,
  ) {}

  get current(): LiveTasks {
    if (this.#current !== undefined) return this.#current;
    const { tasks } = this.agent;
    const IsEngineDown = this.agent.engineError() !== '';
    this.#current = { Tasks: tasks?.flatMap(liveTaskOf) ?? [], IsUnassigned: tasks === undefined, IsEngineDown };
    return this.#current;
  }

  onChange(call: () => void): () => void {
    this.#listeners.add(call);
    return () => this.#listeners.delete(call);
  }

  recordChange(): void {
    this.#current = undefined;
    if (this.#listeners.size === 0) return;
    this.#cancelBatch ??= this.clock.after(batch_ms, () => {
      this.#cancelBatch = undefined;
      for (const call of [...this.#listeners]) call();
    });
  }

  handlers(): PeerTasksHandlers {
    return {
      Watch: (call) => {
        if (this.#listeners.size >= streams_max) {
          call.write({ Live: this.current });
          return void call.end();
        }
        let sent: LiveTasks | undefined;
        const respond = () => {
          if (call.writableLength >= queuedResponses_max) return;
          call.write(sent === this.current ? {} : { Live: this.current });
          sent = this.current;
        };
        const unsubscribe = this.onChange(respond);
        call.on('data', respond);
        for (const event of ['end', 'cancelled', 'close', 'error']) call.on(event, unsubscribe);
        call.on('end', () => call.end());
      },
    };
  }

  stop(): void {
    this.#cancelBatch?.();
    this.#listeners.clear();
  }
}

function liveTaskOf(task: Task): LiveTask[] {
  const { ID, DesiredState, Status } = task;
  if (DesiredState !== 'running' || Status?.State !== 'running') return [];
  const isWithheld = ({ Protocol, TargetPort }: TaskAddress) =>
    Protocol === directAddressProtocol ? isPortWithheld(task) : Protocol === 'tcp' && isPortWithheld(task, TargetPort);
  return [{ TaskID: ID, Addresses: Status.Addresses.filter((address) => !isWithheld(address)) }];
}
