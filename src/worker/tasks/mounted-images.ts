import { registryOf } from '../../model/service/image-name.js';
import type { Task } from '../../model/types.js';
import type { MountConfig } from '../engine/container.js';
import { type OnImageWait, pullVerifierOf } from './image-pulls.js';
import type { TaskContext } from './task-context.js';

/**
 * Gets the images of mounts that the node lacks, and returns the mounts with the node's names for them. The task's login is used only for
 * the registry that it is for. Throws what `ImagePulls.obtain` throws.
 */
export async function withMountedImages(
  task: Task,
  mounts: readonly MountConfig[],
  { engine, images, features }: Pick<TaskContext, 'engine' | 'images' | 'features'>,
  signal: AbortSignal,
  onProgress: OnImageWait,
): Promise<MountConfig[]> {
  const { Spec, RegistryAuth, VerifiesPulls } = task;
  const verify = pullVerifierOf(task, features);
  const found: MountConfig[] = [];
  for (const mount of mounts) {
    const { Type, Source: image = '' } = mount;
    if (Type !== 'image') {
      found.push(mount);
      continue;
    }
    const auth = registryOf(image) === registryOf(Spec?.ContainerSpec?.Image ?? '') ? RegistryAuth : '';
    const present =
      (await engine.imageTaggedAt(image)) === undefined ? await images.findCopy(image, VerifiesPulls) : image;
    const name = present ?? (await images.obtain(image, auth, signal, onProgress, verify));
    const Source = await images.prepare({ name, reference: image, auth }, signal, onProgress, verify);
    found.push({ ...mount, Source });
  }
  return found;
}
