import { messageOf, ShoalError } from '../../model/errors.js';
import { isPlatform } from '../../model/node/platforms.js';
import { reason } from '../../model/reasons/reasons.js';
import { copyName, isMovableName } from '../../model/service/image-name.js';
import { digestReference, keyReference, pullPolicyOf } from '../../model/service/image-pin.js';
import type { PinnedImage, Task } from '../../model/types.js';
import { foundDigestLabel, foundImageLabel } from '../container/labels.js';
import type { Container } from '../engine/container.js';
import { imageUnavailable, type OnImageWait, pullVerifierOf, type VerifyPull } from './image-pulls.js';
import type { TaskContext } from './task-context.js';
import { explainError } from './task-end.js';

export interface ContainerCalls {
  /** Creates the task's container from the image, with these further labels. Undefined if the task is no longer to run. */
  create(image: string, labels?: Record<string, string>): Promise<Container | undefined>;
  remove(container: Container): Promise<void>;
}

/** Gets the image that a task is to run onto its node. Throws what `Engine` throws. */
export class TaskImage {
  /** Set if the task gets an older image than its pull policy asks for. */
  refreshFailure: string | undefined;

  /** `onProgress` is told if that takes long. */
  constructor(
    private readonly task: Task,
    private readonly context: TaskContext,
    private readonly signal: AbortSignal,
    private readonly onProgress: OnImageWait,
  ) {}

  createContainer(calls: ContainerCalls): Promise<Container | undefined> {
    const spec = this.task.Spec!;
    const pinned = this.pinnedImage();
    return pinned === undefined
      ? this.createByName(digestReference(spec), calls)
      : this.createByKey(spec.ContainerSpec!.Image, pinned.Key, calls);
  }

  private get verify(): VerifyPull {
    return pullVerifierOf(this.task, this.context.features);
  }

  /** That of this node's platform. Without one it is the newest, which may be for several platforms, or run in an emulator. */
  private pinnedImage(): PinnedImage | undefined {
    const { ImagePin, ContainerSpec } = this.task.Spec!;
    const images = ImagePin?.Images ?? [];
    const own = images.find(({ Platform }) => {
      const [OS = '', Architecture = ''] = Platform.split('/');
      return isPlatform(this.context.description()?.Platform ?? null, { OS, Architecture });
    });
    if (!own?.IsOutdated) return own ?? images[0];
    throw new ShoalError(
      'failed-precondition',
      `image ${ContainerSpec?.Image} was updated for other platforms, but not for ${own.Platform}: build, load or tag it for that platform too, and update the service with --force`,
      { reason: reason('image-unavailable', { image: ContainerSpec?.Image ?? '' }) },
    );
  }

  /** By the name in the spec where the node has it for this image, so that the engine shows it. */
  private async createByKey(image: string, key: string, calls: ContainerCalls): Promise<Container | undefined> {
    const { images } = this.context;
    const reference = keyReference(image, key);
    const name = await this.showingWait(images.obtainPinned(reference, this.signal, this.onProgress));
    await images.prepare({ name, reference, auth: undefined }, this.signal, this.onProgress);
    if (name === copyName(reference)) return calls.create(name);
    const container = await calls.create(image);
    if (container === undefined || (await images.identify(image))?.key === key) return container;
    await calls.remove(container); // a build has taken the name meanwhile
    return calls.create(copyName(reference));
  }

  private async createByName(image: string, calls: ContainerCalls): Promise<Container | undefined> {
    const { images, log } = this.context;
    const policy = pullPolicyOf(this.task.Spec);
    const auth = policy.pullsMissing ? this.task.RegistryAuth : undefined;
    const create = async (present: string) => {
      const name = await images.prepare(
        { name: present, reference: image, auth },
        this.signal,
        this.onProgress,
        this.verify,
      );
      const found = isMovableName(image) ? await images.identify(name) : undefined;
      const digest = found?.digest && { [foundDigestLabel]: found.digest };
      return calls.create(name, found && { [foundImageLabel]: `${found.platform} ${found.key}`, ...digest });
    };
    if (policy.refreshAfter_ms !== undefined) await this.refresh(image, policy.refreshAfter_ms);
    try {
      return await create(image);
    } catch (missing) {
      if (!isMissingImage(missing)) throw missing;
      const copy = await images.findCopy(image, this.task.VerifiesPulls);
      if (copy !== undefined) return create(copy);
      if (!policy.pullsMissing) throw imageUnavailable(image, missing);
      log.info('pulling image', { task: this.task.ID, image });
      const obtained = images.obtain(image, this.task.RegistryAuth, this.signal, this.onProgress, this.verify);
      const name = await this.showingWait(obtained).catch((error) => {
        if (isUnavailable(error)) throw error;
        throw imageUnavailable(image, missing, `${missing.message} (pull failed: ${messageOf(error)})`);
      });
      const failure = policy.refreshAfter_ms === undefined ? undefined : images.whyCopied(image);
      if (failure) this.refreshFailure = `image not refreshed: ${failure}; using the copy of another node`;
      return create(name);
    }
  }

  /** Pulls the image if the node's copy is too old. Only `always` (0) insists on it: an old copy is better than no task. */
  private async refresh(image: string, age_ms: number): Promise<void> {
    const { images, log } = this.context;
    if (!(await images.isOlderThan(image, age_ms))) return;
    try {
      await images.pull(image, this.task.RegistryAuth, this.signal, this.verify);
    } catch (error) {
      if (age_ms === 0 || this.signal.aborted) throw error;
      this.refreshFailure = `image not refreshed: ${messageOf(error)}`;
      log.warn('image not refreshed; using the present one', { image, reason: messageOf(error) });
    }
  }

  private async showingWait(obtained: Promise<string>): Promise<string> {
    try {
      return await obtained;
    } catch (error) {
      if (!isUnavailable(error) || this.signal.aborted) throw error;
      const awaited = reason('image-awaited', { image: this.task.Spec?.ContainerSpec?.Image ?? '' });
      this.onProgress(explainError(error, awaited)); // the task tries again, maybe for long
      throw error;
    }
  }
}

const isUnavailable = (error: unknown): error is ShoalError =>
  error instanceof ShoalError && error.code === 'unavailable';

function isMissingImage(error: unknown): error is ShoalError {
  return error instanceof ShoalError && error.code === 'not-found' && /no such image/i.test(error.message);
}
