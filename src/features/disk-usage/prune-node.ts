import type { PruneReport, PruneRequest } from '../../model/types.js';
import { type EngineDisk, totalSize } from '../../worker/images/engine-disk.js';
import { planImageRemovals } from '../../worker/images/expiry/removal-rule.js';
import type { RemovalPlan, Removed, UnusedImages } from '../../worker/images/expiry/unused-images.js';
import { readLayerSizes } from './layer-sizes.js';

interface MeasuredRemoval extends Removed {
  /** By how much the engine's total of images has shrunk; left out if that is unknown. */
  measured_bytes?: number;
}

/** Removes now what would expire on this node, whatever the cluster's setting. */
export function pruneNode(
  unused: UnusedImages,
  disk: EngineDisk,
  { DryRun, Untagged }: PruneRequest,
): Promise<PruneReport> {
  return unused.withSurvey(async (survey) => {
    const plan = await unused.planEarly(survey, Untagged ? 'untagged' : 'all');
    const planned = plan.images.map(({ image }) => image);
    const layers = await readLayerSizes(disk, survey.images, planned);
    const isEstimate = layers.isEstimate || plan.buildCache.length > 0;
    const remove = async (part: RemovalPlan): Promise<MeasuredRemoval> => {
      if (DryRun) return { ...part, images: part.images.map(({ image }) => image), failures: [] };
      return isEstimate ? removeAndMeasure(unused, disk, part) : unused.remove(part);
    };
    const spares_bytes = (await unused.spares.size_bytes()) - (await unused.spares.size_bytes(survey.unused));
    if (!DryRun) await unused.spares.remove(survey.unused);
    const cache = await remove({ ...plan, images: [] }); // first, as it holds layers of the images
    const { images, failures, measured_bytes } = await remove({ ...plan, buildCache: [] });
    // The containerd image store counts build cache as images too, and calls records shared that no image has.
    const cache_bytes = Math.max(totalSize(cache.buildCache), cache.measured_bytes ?? 0);
    const withUntagged = planImageRemovals(survey, 'untagged', (name) => survey.unused.has(name));
    return {
      Images: images.map(({ id, names, digests = [] }) => ({ ID: id, Names: [...names, ...digests] })),
      BuildCacheRecords: cache.buildCache.length,
      Reclaimed: (measured_bytes ?? layers.freedBy(images)) + cache_bytes + spares_bytes,
      IsEstimate: isEstimate && measured_bytes === undefined,
      UntaggedImages: withUntagged.filter(({ deletes }) => deletes).length - planned.length,
      Warnings: [...cache.failures, ...failures],
    };
  });
}

async function removeAndMeasure(unused: UnusedImages, disk: EngineDisk, plan: RemovalPlan): Promise<MeasuredRemoval> {
  if (plan.images.length + plan.buildCache.length === 0)
    return { images: [], buildCache: [], failures: [], measured_bytes: 0 };
  const measure = () => disk.measure('image').catch(() => undefined);
  const [before, removed, after] = [await measure(), await unused.remove(plan), await measure()];
  if (!before || !after || after.images_bytes > before.images_bytes) return removed; // a pull came between
  return { ...removed, measured_bytes: before.images_bytes - after.images_bytes };
}
