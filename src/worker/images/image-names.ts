import { readFile } from 'node:fs/promises';
import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf } from '../../model/errors.js';
import { normaliseImageName } from '../../model/service/image-name.js';
import { writeFileAtomically } from '../../security/storage/atomic-file.js';
import type { ImageStore, StoredImage } from './image-store.js';

/** What a name stood for when it was last looked up. Times are milliseconds since 1970. */
interface Sighting {
  /** '' if the node did not have the name. */
  id: string;
  seenAt_ms: number;
  namedAt_ms: number;
  /** What the engine said. */
  taggedAt_ms: number;
}

const names_max = 1_000;

/**
 * Tells when an image got its name on this node. The engine's own time will not do: the classic store notes none for a load, and a new one for any other
 * name that the image gets. Its events are exact, but it keeps only the last 256. What is left is that a name has changed since it was last looked up.
 */
export class ImageNames {
  private readonly sightings: Promise<Map<string, Sighting>>;
  private readonly saves = new SerialQueue();

  constructor(
    private readonly file: string,
    private readonly options: { store: ImageStore; clock: Pick<Clock, 'now'>; log: Logger },
  ) {
    this.sightings = this.load();
  }

  /** Undefined if the node does not have the name. */
  async find(image: string): Promise<(StoredImage & { namedAt_ms: number }) | undefined> {
    const { store, clock } = this.options;
    const name = normaliseImageName(image);
    const seenAt_ms = clock.now();
    const found = await store.find(name);
    const sightings = await this.sightings;
    const namedAt_ms = found === undefined ? 0 : await this.namedAt(name, found, sightings.get(name));
    sightings.delete(name); // the oldest come first
    sightings.set(name, { id: found?.id ?? '', seenAt_ms, namedAt_ms, taggedAt_ms: found?.taggedAt_ms ?? 0 });
    if (sightings.size > names_max) sightings.delete(sightings.keys().next().value!);
    this.save(sightings);
    return found && { ...found, namedAt_ms };
  }

  /** Resolves once nothing is being written. */
  close(): Promise<void> {
    return this.saves.whenIdle();
  }

  private async namedAt(name: string, image: StoredImage, last: Sighting | undefined): Promise<number> {
    const namings = await this.options.store.listNamings(image.id);
    const isOwn = (other: string) => other === '' || normaliseImageName(other) === name;
    const isSame = last?.id === image.id;
    const isTagTimeOwn =
      isOwn(namings.findLast((naming) => naming.name !== '')?.name ?? '') &&
      !(isSame && last.taggedAt_ms === image.taggedAt_ms);
    return Math.max(
      isSame ? last.namedAt_ms : last === undefined ? image.createdAt_ms : last.seenAt_ms + 1,
      isTagTimeOwn ? image.taggedAt_ms : 0,
      ...namings.filter((naming) => isOwn(naming.name)).map(({ at_ms }) => at_ms),
    );
  }

  private async load(): Promise<Map<string, Sighting>> {
    try {
      return new Map(JSON.parse(await readFile(this.file, 'utf8')) as [string, Sighting][]);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.warn(error);
      return new Map();
    }
  }

  private save(sightings: Map<string, Sighting>): void {
    this.saves
      .run(() => writeFileAtomically(this.file, JSON.stringify([...sightings]), 0o600))
      .catch((error) => this.warn(error));
  }

  private warn(error: unknown): void {
    this.options.log.warn('the times of image names are not kept', { file: this.file, reason: messageOf(error) });
  }
}
