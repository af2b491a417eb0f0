import { messageOf } from '../../../model/errors.js';
import type { BackupSnapshot } from '../../../model/types.js';
import { findImageSnapshot, imageSeriesOf, imageSnapshotName } from '../backups/state-snapshots.js';
import type { RepositoryUse } from '../machine/backup-machine.js';
import type { WorkContext } from '../work/work-context.js';

/** Gives each image of the cluster state a snapshot, unless it has one. Failures are only reported: the state is good without them. */
export async function saveImages(
  { machine, images, work, clock, signal, report }: WorkContext,
  use: RepositoryUse,
  earlier: readonly BackupSnapshot[],
): Promise<void> {
  const { Series, Images } = work.Backup!;
  const failures: string[] = [];
  for (const image of Images) {
    const reference = image.Reference;
    if (!use.isDamaged && findImageSnapshot(earlier, Series, reference)) continue;
    const failure = (why: string) => `the image ${reference.split('@')[0]} was not saved: ${why}`;
    report({ ImageError: [...failures, failure('the backup was interrupted')].join('; ') });
    signal.throwIfAborted();
    const request = {
      series: imageSeriesOf(Series),
      stack: '',
      time_ms: clock.now(),
      volumes: [imageSnapshotName(reference)],
    };
    await images
      ?.readArchive?.(image, signal, (stream) => machine.backups.save(use, { ...request, source: { stream } }))
      .catch((error) => failures.push(failure(messageOf(error))));
  }
  report({ ImageError: failures.join('; ') });
}

/** The snapshots of images that no remaining cluster state needs. `all`: the whole repository. */
export function unneededImages(
  all: readonly BackupSnapshot[],
  stateSeries: string,
  expired: readonly BackupSnapshot[],
): BackupSnapshot[] {
  const needed = new Set(all.filter((one) => !expired.includes(one)).flatMap(({ Images }) => Images));
  return all.filter(({ Series, Volumes: [name = ''] }) => Series === imageSeriesOf(stateSeries) && !needed.has(name));
}
