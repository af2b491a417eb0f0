import { DeadlineTimer } from '../../model/async/deadline-timer.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import type { VolumeContents, VolumeDescription } from '../../model/types.js';
import { parseAnonymousName } from '../../model/volume/aliases.js';
import { cleanPath } from '../../model/volume/directories.js';
import { isGeneratedName } from '../../model/volume/storage.js';
import { labelNames } from '../container/labels.js';
import type { EngineVolumes, MountedVolume, MountingContainer } from '../engine/engine.js';
import { isScratchPath } from './data-paths.js';

/** Most applications write soon after their start, or never. So the interval grows with the age of the container. */
const interval_ms = { least: 1_000, most: 60_000 };
/** The engine spends at most one part in this many of its time on a volume. */
const restFactor = 50;

const serviceOf = ({ labels }: MountedVolume) => labels[labelNames.serviceName] ?? '';

interface Watched {
  owner: string;
  container: MountingContainer;
  target: string;
  contents: VolumeContents;
  isInUse: boolean;
  /** It was read while no container ran with it. */
  isSettled: boolean;
  since_ms: number;
  cancel(): void;
}

const isUnwritten = (contents: VolumeContents) => contents === 'empty' || contents === 'image';
const isUnsettled = ({ contents, isSettled }: Watched) => isUnwritten(contents) && !isSettled;

/** Finds out what the anonymous volumes of tasks contain, and looks again until the application has written to them. */
export class ContentsWatch {
  readonly #options: Runtime & { engine: EngineVolumes };
  readonly #onChange: () => void;
  readonly #watched = new Map<string, Watched>();
  readonly #queue = new SerialQueue();

  constructor(options: Runtime & { engine: EngineVolumes }, onChange: () => void) {
    this.#options = options;
    this.#onChange = onChange;
  }

  of(name: string): Pick<VolumeDescription, 'Contents' | 'IsUnsettled'> {
    const watched = this.#watched.get(name);
    return watched ? { Contents: watched.contents, ...(isUnsettled(watched) && { IsUnsettled: true }) } : {};
  }

  /** Whether the start or end of a container can change what is reported. */
  get awaitsWrites(): boolean {
    return [...this.#watched.values()].some(({ contents }) => contents === 'unknown' || isUnwritten(contents));
  }

  /** `mounts`: those of all tasks, the newest container first. */
  follow(mounts: readonly MountedVolume[]): void {
    const anonymous = mounts.filter(
      ({ name, container, isReadOnly }) =>
        container && !isReadOnly && (isGeneratedName(name) || parseAnonymousName(name)),
    );
    const users = Map.groupBy(anonymous, ({ name }) => name);
    for (const [name, { cancel }] of this.#watched) {
      if (users.has(name)) continue;
      cancel();
      this.#watched.delete(name);
    }
    for (const [name, all] of users) {
      // Other services borrow it, with `volumes_from`.
      const owner = this.#watched.get(name)?.owner ?? serviceOf(all.at(-1)!);
      const newest = all.find((one) => serviceOf(one) === owner);
      const isInUse = all.some(({ container }) => container!.phase === 'running');
      if (newest) this.#watch(name, owner, newest.container!, cleanPath(newest.target), isInUse);
    }
  }

  /** Whether it is not looked at until a container starts. */
  isIdle(name: string): boolean {
    return this.#watched.get(name)?.isInUse === false;
  }

  #watch(name: string, owner: string, container: MountingContainer, target: string, isInUse: boolean): void {
    const known = this.#watched.get(name);
    if (known?.container.id === container.id && known.container.phase === container.phase && known.isInUse === isInUse)
      return;
    known?.cancel();
    const contents = isScratchPath(target) ? 'scratch' : (known?.contents ?? 'unknown');
    const since_ms = this.#options.clock.monotonic();
    const watched = { owner, container, target, contents, isInUse, isSettled: false, since_ms, cancel() {} };
    this.#watched.set(name, watched);
    if (contents !== 'scratch') void this.#queue.run(() => this.#inspect(name, watched));
  }

  async #inspect(name: string, watched: Watched): Promise<void> {
    const { engine, clock, log } = this.#options;
    if (this.#watched.get(name) !== watched) return;
    const [{ container, target, contents: former }, start_ms] = [watched, clock.monotonic()];
    // A node may fail before the next look. The watch begins before the reading, so that no write falls between them.
    let [hasChanged, onChange] = [false, () => {}];
    const endWatch =
      engine.watch?.(name, () => {
        hasChanged = true;
        onChange();
      }) ?? (() => {});
    watched.cancel = endWatch;
    const found = await engine.contentsOf(container, target).catch((error) => {
      log.debug('cannot read an anonymous volume', { volume: name, reason: messageOf(error) });
      this.#onChange(); // it may have another container by now
      return undefined;
    });
    if (this.#watched.get(name) !== watched) return;
    watched.contents = found ?? former; // `unknown` is kept, like data
    watched.isSettled = found !== undefined && !watched.isInUse;
    if (watched.contents !== former || watched.isSettled) this.#onChange();
    if (!isUnsettled(watched) && !(watched.contents === 'unknown' && watched.isInUse)) return endWatch();
    const now_ms = clock.monotonic();
    const byAge_ms = Math.min(interval_ms.most, (now_ms - watched.since_ms) / 10);
    const rest_ms = Math.max(interval_ms.least, (now_ms - start_ms) * restFactor);
    const timer = new DeadlineTimer(clock, () => {
      watched.cancel();
      void this.#queue.run(() => this.#inspect(name, watched));
    });
    watched.cancel = () => {
      timer.stop();
      endWatch();
    };
    onChange = () => {
      watched.since_ms = clock.monotonic(); // a new subdirectory is not watched, and may soon get files
      timer.callWithin(Math.max(0, now_ms + rest_ms - watched.since_ms));
    };
    timer.callWithin(Math.max(rest_ms, byAge_ms));
    if (hasChanged) onChange();
  }
}
