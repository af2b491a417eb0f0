import { waitAtMost } from '../../../../model/async/pause.js';
import { SerialQueue } from '../../../../model/async/serial-queue.js';
import { ShoalError } from '../../../../model/errors.js';
import type { EventStream } from '../../../../worker/engine/engine.js';
import { type EngineAccess, type EngineEvent, isWritableMount } from '../../../../worker/engine/engine-requests.js';
import type { CopyVolumes } from '../copy-volumes.js';
import type { Freeze } from '../volume-machine.js';
import { ContainerPause } from './container-pause.js';
import type { PauseSurroundings } from './pause-records.js';

/** For an engine that hangs. The containers are resumed whenever it answers. */
const resumeWait_ms = 30_000;

/** One call of `freeze`, until its thaw. */
interface Hold {
  names: readonly string[];
  /** The names of the containers that mount the volumes, by their ids. */
  users: Map<string, string>;
  pauses: Set<ContainerPause>;
  events?: EventStream;
  isFrozen: boolean;
  /** Why the volumes may have been written to. */
  trouble?: string;
}

/** Pauses the containers that may write to volumes. Freezes that overlap share the pauses of their containers. */
export class Freezes {
  readonly #holds = new Set<Hold>();
  readonly #pauses = new Set<ContainerPause>();
  readonly #queue = new SerialQueue();
  #isClosed = false;

  /** `inherited`: resolves once what an earlier daemon has left paused is resumed. */
  constructor(
    private readonly engine: EngineAccess,
    private readonly volumes: CopyVolumes,
    private readonly surroundings: PauseSurroundings,
    private readonly inherited: Promise<void>,
  ) {}

  async freeze(names: readonly string[], limit_ms: number): Promise<Freeze> {
    const hold: Hold = { names, users: new Map(), pauses: new Set(), isFrozen: false };
    this.#holds.add(hold);
    try {
      await this.#watch(hold);
      await this.#queue.run(() => this.#pause(hold, limit_ms));
      await Promise.all([...hold.pauses].map(({ settled }) => settled));
      hold.isFrozen = true;
      // One may have been told to stop while the others were being paused, and may end before the thaw.
      await this.#requireStill(hold);
    } catch (error) {
      void this.#release(hold);
      throw error;
    }
    let thawing: Promise<void> | undefined;
    const pausedAt_ms = Math.min(
      this.surroundings.clock.monotonic(),
      ...[...hold.pauses].flatMap(({ beganAt_ms }) => beganAt_ms ?? []),
    );
    return { pausedAt_ms, thaw: () => (thawing ??= this.#thaw(hold)) };
  }

  close(): void {
    this.#isClosed = true;
    for (const hold of this.#holds) this.#spoil(hold, 'the daemon of its node is stopping');
  }

  /** For what comes and goes between two lists. */
  async #watch(hold: Hold): Promise<void> {
    const onEvent = (event: EngineEvent) => {
      const [Action, ID] = [event.Action, event.Actor.ID];
      const user = hold.users.get(ID);
      if (isWritableMount(event) && this.volumes.engineNames(hold.names).includes(ID))
        this.#spoil(hold, `a container has mounted ${ID}`);
      if (Action === 'start' && user !== undefined) this.#spoil(hold, `the container ${user} has started`);
      if (Action === 'unpause' && user !== undefined && hold.isFrozen)
        this.#spoil(hold, `the container ${user} was unpaused or stopped`);
    };
    const filters = { type: ['container', 'volume'], event: ['mount', 'start', 'unpause'] };
    hold.events = await this.engine.events(filters, onEvent);
    void hold.events.ended.then((why) => this.#spoil(hold, why));
  }

  async #pause(hold: Hold, limit_ms: number): Promise<void> {
    let users = await this.volumes.users(hold.names, { mustWrite: true });
    const pauseOf = (id: string) => [...this.#pauses].find(({ containers }) => containers.includes(id));
    // What is about to be resumed would pass for paused by a user.
    const ending = users.flatMap(({ id }) => (pauseOf(id)?.trouble === undefined ? [] : pauseOf(id)!.ended));
    if (users.some(({ isPaused }) => isPaused) || ending.length > 0) {
      await this.#awaitResumption(hold, Promise.all([this.inherited, ...ending]));
      users = await this.volumes.users(hold.names, { mustWrite: true });
    }
    if (this.#isClosed) this.#spoil(hold, 'the daemon of its node is stopping');
    requireUndisturbed(hold);
    const running: string[] = [];
    for (const { id, name, isRunning, isPaused } of users) {
      hold.users.set(id, name);
      const shared = pauseOf(id);
      if (shared !== undefined) hold.pauses.add(shared);
      else if (isRunning && !isPaused) running.push(id);
    }
    for (const shared of hold.pauses) shared.limit(limit_ms);
    if (running.length === 0) return;
    const pause = new ContainerPause(running, limit_ms, this.surroundings);
    hold.pauses.add(pause);
    this.#pauses.add(pause);
    void pause.ended.then(() => this.#pauses.delete(pause));
  }

  async #requireStill(hold: Hold): Promise<void> {
    const user = (await this.volumes.users(hold.names, { mustWrite: true })).find(
      ({ isRunning, isPaused }) => isRunning && !isPaused,
    );
    requireUndisturbed(hold, user && `the container ${user.name} runs`);
  }

  async #thaw(hold: Hold): Promise<void> {
    try {
      await this.#requireStill(hold);
    } finally {
      await this.#awaitResumption(hold, this.#release(hold));
    }
  }

  async #awaitResumption({ names }: Hold, resuming: Promise<unknown>): Promise<void> {
    let isDone = false;
    await waitAtMost(this.surroundings.clock, resumeWait_ms, (end) => {
      void resuming.then(() => {
        isDone = true;
        end();
      });
    });
    if (isDone) return;
    const what = `the containers that mount ${names.join(' or ')}`;
    throw new ShoalError('unavailable', `the engine has not resumed ${what} within ${resumeWait_ms / 1000} s`);
  }

  /** A pause that cannot give a consistent state any more ends at once. */
  #spoil(hold: Hold, why: string): void {
    hold.trouble ??= troubleOf(hold) ?? why;
    void this.#release(hold);
  }

  /** Resolves with the end of the pauses that no other freeze needs. */
  #release(hold: Hold): Promise<unknown> {
    this.#holds.delete(hold);
    hold.events?.close();
    const unneeded = [...hold.pauses].filter((pause) => ![...this.#holds].some(({ pauses }) => pauses.has(pause)));
    for (const pause of unneeded) pause.end('the pause has ended');
    return Promise.all(unneeded.map(({ ended }) => ended));
  }
}

function troubleOf({ trouble, pauses }: Hold): string | undefined {
  return trouble ?? [...pauses].find((pause) => pause.trouble !== undefined)?.trouble;
}

function requireUndisturbed(hold: Hold, observation?: string): void {
  const why = troubleOf(hold) ?? observation;
  if (why !== undefined) throw new ShoalError('conflict', `no consistent state of ${hold.names.join(', ')}: ${why}`);
}
