import { isOneOf } from '../../../model/collections.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import { lacksHttpPort } from '../../../model/service/http-backends.js';
import { listenLabels } from '../../../model/service/listen-labels.js';
import { hasGoneBack } from '../../../model/service/release.js';
import {
  declaredPorts,
  expectedPortsOf,
  hasWaited,
  isTaskReady,
  lacksNeededPort,
  routesMovedFromOpenPort,
  usualStart_ms,
} from '../../../model/task/readiness.js';
import type { Service, Task, TaskReadiness } from '../../../model/types.js';
import type { ReconcileContext } from '../context.js';
import type { UpdatePolicy } from '../policy.js';
import type { Slot } from '../slots/slot.js';
import { isOlder } from '../slots/task-state.js';
import type { SpecMatch } from './spec-match.js';

// A new task is expected to listen where the tasks before it did.

interface PlannedService {
  context: ReconcileContext;
  service: Service;
  slots: ReadonlyMap<string, Slot>;
  updatePolicy: UpdatePolicy;
  specMatch: SpecMatch;
  isNew(task: Task): boolean;
}

const nothingExpected: TaskReadiness = {
  ExpectedPorts: [],
  IsRequired: false,
  IsAlone: false,
  IsOff: false,
  TimeoutMilliseconds: 0,
};

/** Decides on Task.Readiness for one service in one plan. */
export class ExpectedPorts {
  readonly #bySpecVersion = new Map<number, number[]>();
  #hasOutdatedTask: boolean | undefined;
  #isUnused: boolean | undefined;

  constructor(private readonly reconciler: PlannedService) {}

  /** Call before the task is added to its slot. Undefined where the defaults apply. */
  ofNewTask(task: Task, slot: Slot): TaskReadiness | undefined {
    const { service, slots, updatePolicy } = this.reconciler;
    const settings = settingsOf(service);
    const ports = this.#bySpecVersion.getOrInsertComputed(task.SpecVersion, () =>
      settings.IsOff ? [] : this.#commonPorts(task),
    );
    if (ports.length === 0) return hasSettings(task, settings) ? undefined : { ...nothingExpected, ...settings };
    const mayFail = updatePolicy.failureAction !== 'continue' || openCanariesOf(service) !== undefined;
    return {
      ...settings,
      ExpectedPorts: ports,
      IsRequired: mayFail && this.isInUpdate(),
      IsAlone: slots.size === 1 && !(updatePolicy.startFirst && slot.runningTask),
      ...(this.#mayDropPorts() && { IsUnused: true }),
    };
  }

  /** A change of the labels reaches running tasks, without a restart. So does the first client of the tasks before them. */
  followLabels({ live }: Slot): void {
    const { service, context } = this.reconciler;
    const settings = settingsOf(service);
    for (const task of live) {
      const hasGotClient = task.Readiness?.IsUnused && !isTaskReady(task) && !this.#mayDropPorts();
      if (hasSettings(task, settings) && !hasGotClient) continue;
      context.plan.changeTask(task, {
        Readiness: { ...(task.Readiness ?? nothingExpected), ...settings, ...(hasGotClient && { IsUnused: false }) },
      });
    }
  }

  /** Docker Swarm would accept the update, and no client can miss the ports. Shoal's own releases are held to more. */
  #mayDropPorts(): boolean {
    const { service, context } = this.reconciler;
    if (service.Release || listenLabels.mode.read(service.Spec?.Labels) === 'required') return false;
    this.#isUnused ??= ![...context.view.tasksOfService(service.ID)].some(mayHaveClients);
    return this.#isUnused;
  }

  /** A change that also adds replicas gets those before its update has a status. */
  isInUpdate(): boolean {
    const { service, slots, specMatch } = this.reconciler;
    if (hasGoneBack(service) && service.UpdateStatus?.State === 'rollback_started') return true; // it must prove itself too
    if (service.UpdateStatus !== null) return isOneOf(service.UpdateStatus.State, ['updating', 'paused']);
    this.#hasOutdatedTask ??= [...slots.values()].some(
      ({ runningTask }) => runningTask && !specMatch.hasPresentSpec(runningTask),
    );
    return this.#hasOutdatedTask;
  }

  /** Only what all replicas have: others are random, or belong to a role such as the leader's. */
  #commonPorts(successor: Task): number[] {
    let common: number[] | undefined;
    for (const slot of this.reconciler.slots.values()) {
      const witness = slot.runningTask ?? this.#newestStored(slot);
      const known = witness && knownPorts(this.reconciler.service, witness);
      if (known === undefined) continue;
      const ports = movedPorts(known, witness!, successor);
      common = (common ?? ports).filter((port) => ports.includes(port));
      if (common.length === 0) break;
    }
    return common?.length && !this.#lendsItsNetwork() ? common : [];
  }

  #newestStored(slot: Slot): Task | undefined {
    const stored = [...slot.tasks()].filter((task) => !this.reconciler.isNew(task));
    return stored.sort((a, b) => (isOlder(a, b) ? 1 : -1))[0];
  }

  /** Its ports may be those of a sidecar, which follows only once the old task has stopped. */
  #lendsItsNetwork(): boolean {
    const { context, service } = this.reconciler;
    const mode = `service:${service.Spec?.Name}`;
    return [...context.view.list('Service')].some(({ Spec }) => Spec?.Labels['shoal.network-mode'] === mode);
  }
}

/** Clients of the tasks before it count: they may come only once a day. */
function mayHaveClients({ Status, Readiness }: Task): boolean {
  if (Readiness?.ExpectedPorts.length && !Readiness.IsUnused) return true;
  return Boolean(Status?.Listening?.Ports.length) && !Status?.Listening?.IsUnused;
}

type Settings = Pick<TaskReadiness, 'IsOff' | 'TimeoutMilliseconds'>;

function settingsOf({ Spec }: Service): Settings {
  const { mode, timeout } = listenLabels;
  return {
    IsOff: mode.read(Spec?.Labels) === 'off',
    TimeoutMilliseconds: Spec?.Labels[timeout.name] ? Math.ceil(timeout.read(Spec.Labels)) : 0,
  };
}

function hasSettings({ Readiness }: Task, { IsOff, TimeoutMilliseconds }: Settings): boolean {
  return (Readiness?.IsOff ?? false) === IsOff && (Readiness?.TimeoutMilliseconds ?? 0) === TimeoutMilliseconds;
}

/** A broken release passes on what was expected of it, but not what it listens on instead. Undefined: unknown. */
function knownPorts(service: Service, task: Task): readonly number[] | undefined {
  const { Status, Readiness } = task;
  if (!Status?.Listening)
    return Readiness?.ExpectedPorts.length && !Status?.RunningAt ? expectedPortsOf(task) : undefined;
  const mayBeStandby = !Readiness?.IsRequired && hasWaited(task, usualStart_ms);
  const wanted = [...declaredPorts(task).values(), ...expectedPortsOf(task)];
  const open = Status.Listening.Ports.filter((port) => wanted.includes(port) || !lacksNeededPort(task));
  // Its route has another port now, which only its successor can be given.
  if (lacksHttpPort(task)) open.push(...routesMovedFromOpenPort(service, task).map(({ Port }) => Port));
  return [...open, ...(mayBeStandby ? [] : Status.Listening.Awaited)];
}

/** A declared port moves with its route or published port, and is dropped with it. */
function movedPorts(ports: readonly number[], from: Task, to: Task): number[] {
  const [before, after] = [[...withUnknownPorts(from)], withUnknownPorts(to)];
  const moved = ports.flatMap((port) => {
    const keys = before.filter(([, target]) => target === port).map(([key]) => key);
    return keys.length === 0 || [...after.values()].includes(port) ? port : keys.flatMap((key) => after.get(key) ?? []);
  });
  return [...new Set(moved)];
}

/** The declared ports, and 0 for a route whose port only the image can tell. */
const withUnknownPorts = (task: Task) =>
  new Map([...(task.Http?.Ports ?? []).map(({ Label }) => [Label, 0] as const), ...declaredPorts(task)]);
