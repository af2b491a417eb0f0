import type { Clock } from '../../model/async/clock.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { type Explanation, explained, hasReason, reason } from '../../model/reasons/reasons.js';
import { isMovableName, repositoryOf } from '../../model/service/image-name.js';
import type { Task } from '../../model/types.js';
import type { Engine } from '../engine/engine.js';
import type { ImageIdentity } from '../images/image-store.js';
import type { FetchOptions } from '../images/image-transfer.js';
import type { ClusterImages } from '../images/node-images.js';
import type { NodeFeature } from './node-feature.js';

interface Pull {
  /** Resolves with the name of the image on this node. */
  done: Promise<string>;
  abort: AbortController;
  waitingTasks: number;
  progressListeners: Set<OnImageWait>;
}

export type OnImageWait = (why: Explanation) => void;

/** Resolves with the digest to pull for an image, or undefined if it needs no check. Throws why it must not be pulled. */
export type VerifyPull =
  ((image: string, auth: string, signal: AbortSignal) => Promise<string | undefined>) | undefined;

export const pullVerifierOf = (task: Task, features: readonly NodeFeature[]): VerifyPull =>
  task.VerifiesPulls ? features.find((one) => one.verifyPull)?.verifyPull?.bind(undefined, task) : undefined;

type Work = (signal: AbortSignal, onProgress: FetchOptions['onProgress']) => Promise<string>;

/** The error, with the image as its reason. */
export function imageUnavailable(image: string, error: unknown, text = messageOf(error)): ShoalError {
  return new ShoalError(codeOf(error), text, { cause: error, reason: reason('image-unavailable', { image }) });
}

/**
 * Gets images, once per image and login however many tasks wait. It is cancelled when no task waits for it any more.
 *
 * A registry is asked for what the node lacks, except for images that were built or loaded on a node of the cluster: no registry has those, or another image
 * under the same name. When no registry gives an image, any node's copy will do.
 */
export class ImagePulls {
  private readonly pulls = new Map<string, Pull>();
  /** When images were last pulled: the engine does not record a pull that changed nothing. */
  private readonly pulledAt_ms = new Map<string, number>();
  /** By image: why the node has another node's copy in place of the registry's. */
  private readonly failedPulls = new Map<string, string>();

  constructor(
    private readonly engine: Engine,
    private readonly clock: Pick<Clock, 'now'>,
    private readonly cluster?: ClusterImages,
  ) {}

  /** Whether the node has the image since more than `age_ms`. One that is named by its digest never changes. */
  async isOlderThan(image: string, age_ms: number): Promise<boolean> {
    if (image.includes('@')) return false;
    const taggedAt_ms = await this.engine.imageTaggedAt(image);
    if (taggedAt_ms === undefined) return false;
    if (this.failedPulls.has(image)) return true; // the time of a copy says nothing of its age
    return this.clock.now() - Math.max(taggedAt_ms, this.pulledAt_ms.get(image) ?? 0) >= age_ms;
  }

  /** The error of the pull, if a tag stands for another node's copy because of it. */
  whyCopied(image: string): string | undefined {
    return this.failedPulls.get(image);
  }

  /** What the node calls an image that its engine does not know by this name; undefined if it does not have it. */
  async findCopy(image: string, skipsForeign?: boolean): Promise<string | undefined> {
    return this.cluster?.findCopy(image, skipsForeign);
  }

  /**
   * Pulls the image from its registry. `auth` is the value of X-Registry-Auth, or ''. Throws the engine's error, or `unavailable` when `signal` is aborted.
   */
  async pull(image: string, auth: string, signal: AbortSignal, verify?: VerifyPull): Promise<void> {
    await this.share(`${image} ${auth}`, image, signal, undefined, (aborted) =>
      this.pullAndRecord(image, auth, aborted, verify),
    );
  }

  /** Gets an image that the node lacks, and resolves with its name on the node. Throws as `pull` does. */
  obtain(
    image: string,
    auth: string,
    signal: AbortSignal,
    onProgress: OnImageWait,
    verify?: VerifyPull,
  ): Promise<string> {
    return this.share(`missing ${image} ${auth}`, image, signal, onProgress, async (aborted, report) => {
      const options = { signal: aborted, onProgress: report };
      const built = await this.cluster?.fetch(image, { ...options, registryFailed: false });
      if (built !== undefined) return built;
      try {
        return await this.pullAndRecord(image, auth, aborted, verify);
      } catch (error) {
        if (this.cluster === undefined || codeOf(error) === 'unavailable') throw error;
        let ofNodes = 'no other node has the image';
        try {
          const copy = await this.cluster.fetch(image, { ...options, registryFailed: true });
          if (copy !== undefined && isMovableName(image)) this.failedPulls.set(image, messageOf(error));
          if (copy !== undefined) return copy;
        } catch (failure) {
          ofNodes = messageOf(failure);
        }
        throw new ShoalError(codeOf(error), `${messageOf(error)}; ${ofNodes}`, { cause: error });
      }
    });
  }

  /**
   * Gets the image of a `keyReference` from this node or another, never from a registry, and resolves with its name on the node. Throws `not-found` if no
   * node has it, and `unavailable`.
   */
  obtainPinned(reference: string, signal: AbortSignal, onProgress: OnImageWait): Promise<string> {
    const [image = ''] = reference.split('@');
    return this.share(`pinned ${reference}`, image, signal, onProgress, async (aborted, report) => {
      const options = { signal: aborted, onProgress: report, registryFailed: true, isPinned: true };
      const name = (await this.cluster?.keep(reference)) ?? (await this.cluster?.fetch(reference, options));
      if (name !== undefined) return name;
      throw new ShoalError(
        'not-found',
        `No such image: ${image} in the version that the service was deployed with: no available node has it. Start a node that has it, or build or load the image again and update the service with --force`,
      );
    });
  }

  /** See ImageRepairs. `auth`: undefined if the task must not pull. */
  async prepare(
    { name, reference, auth }: { name: string; reference: string; auth: string | undefined },
    signal: AbortSignal,
    onWait: OnImageWait,
    verify?: VerifyPull,
  ): Promise<string> {
    const repairs = this.cluster?.repairs;
    if (repairs === undefined) return name;
    const pull =
      auth === undefined
        ? undefined
        : (image: string, closed: AbortSignal) => this.pullNow(image, auth, closed, verify);
    return this.share(`prepare ${name} ${reference} ${auth}`, name, signal, onWait, (_aborted, onProgress) =>
      repairs.prepare({ name, reference, pull, onProgress }),
    );
  }

  /** See ImageRepairs. */
  suspect(name: string): void {
    this.cluster?.repairs?.suspect(name);
  }

  /** See ClusterImages. */
  async identify(image: string): Promise<ImageIdentity | undefined> {
    return this.cluster?.identify(image);
  }

  /** Not for repairs: a user's image stays theirs when it is replaced. */
  private async pullAndRecord(image: string, auth: string, signal: AbortSignal, verify: VerifyPull): Promise<string> {
    const pull = () => this.pullNow(image, auth, signal, verify);
    await (this.cluster?.unused?.recordPull(image, pull) ?? pull());
    return image;
  }

  private async pullNow(image: string, auth: string, signal: AbortSignal, verify: VerifyPull): Promise<string> {
    const digest = await verify?.(image, auth, signal);
    // By digest, because the registry could give the engine another manifest for the tag.
    const source = digest ? `${repositoryOf(image)}@${digest}` : image;
    const pull = async () => {
      await this.engine.pull(source, { ...(auth === '' ? {} : { auth }), signal });
      if (digest && isMovableName(image)) await this.cluster?.tag?.(source, image);
    };
    await (this.cluster?.flushed?.whileArriving(image, pull) ?? pull());
    this.failedPulls.delete(image);
    this.pulledAt_ms.set(image, this.clock.now());
    return image;
  }

  private async share(
    key: string,
    image: string,
    signal: AbortSignal,
    onProgress: OnImageWait | undefined,
    work: Work,
  ): Promise<string> {
    const pull = this.pulls.get(key) ?? this.start(key, image, work);
    pull.waitingTasks += 1;
    if (onProgress) pull.progressListeners.add(onProgress);
    let cancel: () => void = () => {};
    const cancelled = new Promise<never>((_resolve, reject) => {
      cancel = () => reject(new ShoalError('unavailable', `image pull cancelled: ${image}`));
      signal.addEventListener('abort', cancel, { once: true });
      if (signal.aborted) cancel();
    });
    try {
      return await Promise.race([pull.done, cancelled]);
    } catch (error) {
      const isDamaged = error instanceof ShoalError && hasReason({ Reasons: error.reasons }, 'image-damaged');
      throw isDamaged ? error : imageUnavailable(image, error);
    } finally {
      signal.removeEventListener('abort', cancel);
      if (onProgress) pull.progressListeners.delete(onProgress);
      pull.waitingTasks -= 1;
      if (pull.waitingTasks === 0) {
        pull.abort.abort();
        if (this.pulls.get(key) === pull) this.pulls.delete(key);
      }
    }
  }

  private start(key: string, image: string, work: Work): Pull {
    const abort = new AbortController();
    const progressListeners: Pull['progressListeners'] = new Set();
    const done = work(abort.signal, (text, keepsFailing) => {
      const why = keepsFailing
        ? explained(`is still ${text}`, reason('image-awaited', { image }), reason('step-retried', { step: 'create' }))
        : explained(text, reason('image-awaited', { image }));
      for (const listener of progressListeners) listener(why);
    });
    done.catch(() => {}); // waiting tasks get the error
    const pull = { done, abort, waitingTasks: 0, progressListeners };
    this.pulls.set(key, pull);
    return pull;
  }
}
