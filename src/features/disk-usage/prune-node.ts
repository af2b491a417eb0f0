import { ShoalError } from '../../model/errors.js';
import type { PruneReport, PruneRequest } from '../../model/types.js';
import { type EngineDisk, totalSize } from '../../worker/images/engine-disk.js';
import { planImageRemovals } from '../../worker/images/expiry/removal-rule.js';
import type { UnusedImages } from '../../worker/images/expiry/unused-images.js';
import { readLayerSizes } from './layer-sizes.js';

/** Removes now what would expire on this node, whatever the cluster's setting. */
export function pruneNode(
  unused: UnusedImages,
  disk: EngineDisk,
  { DryRun, Untagged }: PruneRequest,
): Promise<PruneReport> {
  return unused.withSurvey(async (survey) => {
    if (survey.expiry === '')
      throw new ShoalError('not-supported', 'its manager cannot tell which images are needed: upgrade all managers');
    const plan = await unused.plan(survey, Untagged ? 'untagged' : 'all');
    // Taking a mere name frees nothing, and a build that is about to be deployed still needs its own.
    const removals = plan.images.filter(({ deletes }) => deletes);
    const planned = removals.map(({ image }) => image);
    const layers = await readLayerSizes(disk, survey.images, planned);
    const measure = async () =>
      layers.isEstimate && !DryRun ? (await disk.measure('image').catch(() => undefined))?.images_bytes : undefined;
    const before = await measure();
    const { images, buildCache, failures } = DryRun
      ? { ...plan, images: planned, failures: [] }
      : await unused.remove({ ...plan, images: removals });
    const after = await measure();
    const measured = before !== undefined && after !== undefined && after < before ? before - after : undefined;
    const withUntagged = planImageRemovals(survey, 'untagged', (name) => survey.unused.has(name));
    return {
      Images: images.map(({ id, names, digests = [] }) => ({ ID: id, Names: [...names, ...digests] })),
      BuildCacheRecords: buildCache.length,
      Reclaimed: (measured ?? layers.freedBy(images)) + totalSize(buildCache),
      IsEstimate: layers.isEstimate && measured === undefined,
      UntaggedImages: withUntagged.filter(({ deletes }) => deletes).length - planned.length,
      Warnings: failures,
    };
  });
}
