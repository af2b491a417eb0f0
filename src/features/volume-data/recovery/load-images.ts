import { PassThrough } from 'node:stream';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { copyName } from '../../../model/service/image-name.js';
import type { BackupSnapshot, RecoveryInfo, SavedImage } from '../../../model/types.js';
import type { ImageStore } from '../../../worker/images/image-store.js';
import type { RepositoryUse } from '../machine/backup-machine.js';
import type { ResticMachine } from '../restic/restic-machine.js';

/** Loads the images that this machine lacks; other nodes get them from here. Returns them, with the error of each that has failed. */
export async function loadImages(
  store: ImageStore,
  restic: Pick<ResticMachine, 'streamDump'>,
  use: RepositoryUse,
  { Images, Nodes }: Pick<RecoveryInfo, 'Images' | 'Nodes'>,
): Promise<SavedImage[]> {
  const provide = async ({ Reference, Snapshot, IsPinned }: SavedImage) => {
    const [[plain = '', key], name] = [Reference.split('@'), copyName(Reference)];
    const named = await store.find(plain);
    if (IsPinned && named?.key === key) return;
    if (!(await store.find(name))) await loadSnapshot(store, restic, use, Snapshot!);
    const loaded = await store.find(name);
    // The ID of a build differs between kinds of image stores.
    if (loaded === undefined || (IsPinned && loaded.key !== key)) {
      if (loaded) await store.remove(name);
      throw new ShoalError('failed-precondition', 'its snapshot contains a different image');
    }
    // Deployments take the image that got the name last, and a surviving node may have a newer one.
    if (IsPinned && !named && Nodes.length > 0) await store.tag(loaded.id, plain);
  };
  const results: SavedImage[] = [];
  for (const image of Images) {
    results.push({ ...image, Error: await provide(image).then(() => '', messageOf) });
    use.signal.throwIfAborted();
  }
  return results;
}

async function loadSnapshot(
  store: ImageStore,
  restic: Pick<ResticMachine, 'streamDump'>,
  use: RepositoryUse,
  { ID, Volumes }: BackupSnapshot,
): Promise<void> {
  const [archive, ended] = [new PassThrough(), new AbortController()];
  let loading: Promise<void> | undefined;
  const onData = (part: Buffer) => {
    loading ??= store.load(archive, AbortSignal.any([use.signal, ended.signal])); // not before: the download may outlast its timeout
    return Promise.race([loading, new Promise((resolve) => archive.write(part, resolve))]);
  };
  try {
    await restic.streamDump({ ...use, onData }, ID, Volumes[0]!);
    archive.end();
    await loading;
  } finally {
    ended.abort();
  }
}
