import type { Task } from '../../../../src/model/types.js';
import { copyLabel } from '../../../../src/model/volume/copies.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import type { State } from './database.js';
import type { StoredState } from './recoverable-data.js';
import { week_ms } from './removals.js';

const path = '/app/uploads/photo';

/** What containers write outside their mounts. It is in use while its container runs, and whatever ends that for good counts as its removal. */
export class OwnFiles {
  /** A file has the index of its state. */
  readonly #states: State[] = [];
  readonly #containers = new Map<State, SimulatedContainer>();
  readonly #lastRun_ms = new Map<SimulatedContainer, number>();
  readonly #prunedUnsaved = new Set<State>();

  constructor(
    private readonly hosts: readonly Host[],
    private readonly tasks: ReadonlyMap<string, Task>,
    private readonly now: () => number,
  ) {}

  write(container: SimulatedContainer): void {
    const parent = this.#stateIn(container.files.get(path));
    const state = {
      database: parent?.database ?? `the files of ${container.name}`,
      writes: this.#states.length,
      parent,
    };
    container.files.set(path, String(this.#states.push(state) - 1));
    this.#containers.set(state, container);
    this.#lastRun_ms.set(container, this.now());
  }

  all(): StoredState[] {
    return this.hosts.flatMap((host) => {
      for (const container of host.engine.running()) this.#lastRun_ms.set(container, this.now());
      const inContainers = Array.from(host.engine.containers.values(), ({ name, files }) => ({
        volume: name,
        state: this.#stateIn(files.get(path)),
      }));
      const saved = Array.from(host.engine.volumes.all, ([volume, { Labels }]) => ({
        volume,
        copyID: Labels[copyLabel]!,
        state: this.#stateIn(host.files.read(volume)[path]),
      }));
      return [...inContainers, ...saved].flatMap(({ state, ...place }) => (state ? { host, state, ...place } : []));
    });
  }

  isInUse({ state, copyID }: StoredState): boolean {
    return !copyID && this.#containers.get(state)?.phase === 'running';
  }

  /** No engine protects a stopped container, and a node cannot save the files before a crash. */
  recordPrune(host: Host): void {
    const saved = this.all().filter(({ copyID }) => copyID);
    for (const { phase, endedBy, files } of host.engine.containers.values()) {
      const state = this.#stateIn(files.get(path));
      if (state && phase === 'exited' && endedBy !== 'request' && !saved.some((one) => one.state === state))
        this.#prunedUnsaved.add(state);
    }
  }

  mayGo(state: State): boolean {
    const container = this.#containers.get(state);
    if (container === undefined) return false;
    if (this.now() >= this.#lastRun_ms.get(container)! + week_ms) return true;
    return this.#isOfCrashLoop(container) || this.#prunedUnsaved.has(state);
  }

  /** Of a replica's containers that crash, the trash keeps the first and the last two. */
  #isOfCrashLoop(container: SimulatedContainer): boolean {
    const own = this.tasks.get(taskOf(container))!;
    const crashed = [...this.tasks.values()].filter(
      ({ ServiceID, Slot, Status }) => ServiceID === own.ServiceID && Slot === own.Slot && Status?.State === 'failed',
    );
    return crashed.length >= 3 && crashed.includes(own);
  }

  #stateIn(text: string | undefined): State | undefined {
    return this.#states[Number(text)];
  }
}
