import { exponentialDelay } from '../../model/async/backoff.js';
import { pause } from '../../model/async/pause.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import { reason } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import { normaliseImageName, repositoryOf } from '../../model/service/image-name.js';
import type { FlushedImages } from './flushed-images.js';
import type { ImageCopies } from './image-copies.js';
import type { ImageReceiver } from './image-receiver.js';
import type { ImageStore, StoredImage } from './image-store.js';

/** Between two attempts for one image, each of which reads all its files. */
const retry_ms = { first: 5_000, max: 120_000 };
/** More would not help, and registries limit pulls. */
const replacements_max = 3;
const removalCheck_ms = 30_000;

export interface ImageUse {
  /** What the node calls the image, and how the task asks other nodes for it. */
  name: string;
  reference: string;
  /** Undefined if the task must not pull. */
  pull: ((image: string, signal: AbortSignal) => Promise<unknown>) | undefined;
  onProgress(text: string): void;
}

export interface ImageRepairsOptions extends Runtime {
  store: ImageStore;
  flushed: FlushedImages;
  copies: ImageCopies;
  diskReserve?: DiskReserve;
  receiver: Pick<ImageReceiver, 'fetch'>;
  /** Of the node. The end of a task does not cancel a repair, which would leave the node without the image. */
  closed: AbortSignal;
}

/** Verifies suspect images before tasks use them. A damaged one is deleted only once its registry or another node has shown that it has the same. */
export class ImageRepairs {
  /** One at a time: images share layers. */
  private readonly queue = new SerialQueue();
  private readonly suspectNames = new Set<string>();
  // These are by image ID.
  private readonly verified = new Set<string>();
  private readonly unverified = new Map<string, string>();
  private readonly replacements = new Map<string, number>();
  private readonly failures = new Map<string, { error: ShoalError; count: number; retryAt_ms: number }>();

  constructor(private readonly options: ImageRepairsOptions) {}

  /** A container of the image has failed as if it were damaged. */
  suspect(name: string): void {
    this.suspectNames.add(name);
  }

  /** Resolves with the name to create a container from, also if the node lacks the image. Throws with the reason `image-damaged`, and `unavailable`. */
  async prepare(use: ImageUse): Promise<string> {
    const image = await this.options.store.find(use.name);
    if (image === undefined) return use.name;
    if (!(await this.isSuspect(use.name, image))) {
      await this.options.flushed.flushIfNew(image.id);
      return use.name;
    }
    use.onProgress('verifying the files of the image');
    return this.queue.run(() => this.verifyAndRepair(use));
  }

  private async isSuspect(name: string, { id, isUnreadable }: StoredImage): Promise<boolean> {
    if (this.unverified.has(id)) return false;
    return (
      isUnreadable || (this.suspectNames.has(name) && !this.verified.has(id)) || this.options.flushed.isSuspect(id)
    );
  }

  private async verifyAndRepair(use: ImageUse): Promise<string> {
    const { store, clock, log } = this.options;
    const image = await store.find(use.name);
    if (image === undefined || !(await this.isSuspect(use.name, image))) return use.name;
    const last = this.failures.get(image.id);
    if (last !== undefined && clock.monotonic() < last.retryAt_ms) throw last.error;
    const damage = await this.verify(use.name, image.id);
    if (damage === undefined) return use.name;
    log.warn('an image is damaged', { image: use.name, reason: damage });
    use.onProgress('replacing the damaged image');
    try {
      const name = await this.replace(use, image);
      log.info('replaced a damaged image', { image: name });
      return name;
    } catch (cause) {
      const text = `image ${use.name} is damaged on this node (${damage}), and was not repaired: ${messageOf(cause)}`;
      const why = reason('image-damaged', { image: use.name });
      const error = new ShoalError('failed-precondition', text, { cause, reason: why });
      const count = (last?.count ?? 0) + 1;
      const retryAt_ms = clock.monotonic() + exponentialDelay(count, retry_ms.first, retry_ms.max);
      this.failures.set(image.id, { error, count, retryAt_ms });
      throw error;
    }
  }

  /** Resolves with the damage, if any. An image that cannot be verified is used, and the next daemon tries again. */
  private async verify(name: string, id: string): Promise<string | undefined> {
    const { store, flushed, closed } = this.options;
    let damage: string | undefined;
    try {
      damage = await store.findDamage(id, closed, this.options.diskReserve);
    } catch (error) {
      if (codeOf(error) === 'unavailable') await store.find(id); // throws if the engine is the cause
      this.unverified.set(id, `${name}: ${messageOf(error)}`);
      this.reportUnverified();
      void this.forgetWhenRemoved(id);
      return undefined;
    }
    await flushed.recordVerdict(id, damage === undefined ? 'intact' : 'damaged');
    if (damage !== undefined) return damage;
    this.verified.add(id);
    this.suspectNames.delete(name);
    this.failures.delete(id);
    return undefined;
  }

  private reportUnverified(): void {
    this.options.limitations?.set('images-unverified', [...this.unverified.values()].join('; ') || undefined);
  }

  private async forgetWhenRemoved(id: string): Promise<void> {
    const { store, clock, closed } = this.options;
    while (!closed.aborted && (await store.find(id).catch(() => 'unknown')))
      await pause(clock, removalCheck_ms, closed);
    this.unverified.delete(id);
    this.reportUnverified();
  }

  private async replace(use: ImageUse, image: StoredImage): Promise<string> {
    const { store, copies } = this.options;
    const shared = new Error('another image or the build cache keeps its damaged layer');
    const replacements = this.replacements.get(image.id) ?? 0;
    if (replacements === replacements_max) throw shared;
    const names = (await store.list()).find(({ id }) => id === image.id)?.names ?? [];
    const copy = (await copies.all()).find(({ localID }) => localID === image.id);
    const arrived = (await this.pullAgain(use, image)) ?? (await this.fetchAgain(use, image, copy?.originID));
    const fresh = arrived === undefined ? undefined : await store.find(arrived);
    if (fresh === undefined) {
      if (await store.find(image.id)) throw new Error('no registry and no other node provides it');
      const tags = names.length > 0 ? ` with its tags ${names.join(', ')}` : '';
      throw new Error(`it was removed${tags}, and then its pull failed; the next task pulls it again`);
    }
    this.replacements.set(image.id, replacements + 1);
    for (const name of names) if (!(await store.find(name))) await store.tag(fresh.id, name); // else a new build has it
    if ((await this.verify(use.name, fresh.id)) === undefined)
      return (await store.find(use.name)) ? use.name : arrived!;
    // Two images keep each other's damaged layer until both are gone. The next task gets this one again.
    const isOwners =
      (image.isLocal && copy === undefined) || names.some((name) => name !== normaliseImageName(use.name));
    if (!isOwners) await store.discard(fresh.id);
    throw shared;
  }

  /** Resolves with the name of the new image; undefined if the registry does not have it, or does not respond. */
  private async pullAgain({ name, pull }: ImageUse, { id, digest, isLocal }: StoredImage): Promise<string | undefined> {
    const { store, closed, log } = this.options;
    if (pull === undefined || digest === '' || isLocal) return undefined;
    const exact = `${repositoryOf(name)}@${digest}`;
    const tryPull = () =>
      pull(exact, closed).then(
        () => exact,
        (error) =>
          void log.warn('the registry does not provide a damaged image', { image: exact, reason: messageOf(error) }),
      );
    if (!(await tryPull())) return undefined; // this one downloads no layer that the engine has
    await store.discard(id);
    return tryPull();
  }

  private fetchAgain({ reference, onProgress }: ImageUse, { id, key }: StoredImage, originID = id) {
    const { store, receiver, closed } = this.options;
    const replaces = { originID: reference.includes('@') ? undefined : originID, discard: () => store.discard(id) };
    const options = {
      registryFailed: true,
      isPinned: reference.endsWith(`@${key}`),
      signal: closed,
      onProgress,
      replaces,
    };
    return receiver.fetch(reference, options);
  }
}
