import { messageOf, ShoalError } from '../../../model/errors.js';
import type { BackupSnapshot, NodeImage } from '../../../model/types.js';
import { findImageSnapshot, imageSeriesOf, imageSnapshotName } from '../backups/state-snapshots.js';
import type { RepositoryUse } from '../machine/backup-machine.js';
import type { WorkContext } from '../work/work-context.js';

/** Gives each image of the cluster state a snapshot, unless it has one. Failures are only reported: the state is good without them. */
export async function saveImages(
  context: WorkContext,
  use: RepositoryUse,
  earlier: readonly BackupSnapshot[],
): Promise<void> {
  const { work, signal, report } = context;
  const { Series, Images } = work.Backup!;
  const failures: string[] = [];
  for (const image of Images) {
    const [name, digest] = image.Reference.split('@');
    const saved = use.isDamaged ? undefined : findImageSnapshot(earlier, Series, image.Reference);
    if (saved && digest) continue;
    const failure = (why: string) => `the image ${name} was not saved: ${why}`;
    report({ ImageError: [...failures, failure('the backup was interrupted')].join('; ') });
    signal.throwIfAborted();
    await saveImage(context, use, image, saved).catch((error) => failures.push(failure(messageOf(error))));
  }
  report({ ImageError: failures.join('; ') });
}

/** `saved`: the last snapshot of a tag, which may stand for another image by now. */
async function saveImage(
  { machine, images, host, work, clock, signal }: WorkContext,
  use: RepositoryUse,
  { Reference, IsPinned }: NodeImage,
  saved: BackupSnapshot | undefined,
): Promise<void> {
  if (!images?.locate) return;
  const found = await images.locate(Reference);
  if (found === undefined) {
    if (saved || (!IsPinned && (await host?.isInRegistry?.(Reference)))) return;
    throw new ShoalError('not-found', `no available node has it${IsPinned ? '' : ', and no registry provides it'}`);
  }
  // A restore would prefer the snapshot of a tag to its registry, so that is kept up to date.
  if (saved ? saved.Images.includes(found.id) : !IsPinned && !found.isLocal) return;
  const request = {
    series: imageSeriesOf(work.Backup!.Series),
    stack: '',
    time_ms: clock.now(),
    volumes: [imageSnapshotName(Reference)],
    images: [found.id],
  };
  await found.readArchive(signal, (stream) => machine.backups.save(use, { ...request, source: { stream } }));
}

/** The snapshots of images that no remaining cluster state needs, or that a later one has replaced. `all`: the whole repository. */
export function unneededImages(
  all: readonly BackupSnapshot[],
  stateSeries: string,
  expired: readonly BackupSnapshot[],
): BackupSnapshot[] {
  const needed = new Set(all.filter((one) => !expired.includes(one)).flatMap(({ Images }) => Images));
  const images = all.filter(({ Series }) => Series === imageSeriesOf(stateSeries));
  const latest = new Map(images.map(({ ID, Volumes }) => [Volumes[0], ID]));
  return images.filter(({ ID, Volumes: [name = ''] }) => !needed.has(name) || latest.get(name) !== ID);
}
