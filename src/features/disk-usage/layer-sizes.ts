import { Limiter } from '../../model/async/limiter.js';
import { sha256Hex } from '../../model/sha256.js';
import { type EngineDisk, type ImageStep, totalSize } from '../../worker/images/engine-disk.js';
import { allReferences } from '../../worker/images/expiry/removal-rule.js';
import type { ListedImage } from '../../worker/images/image-store.js';

const concurrentRequests_max = 8;

export interface LayerSizes {
  /** The bytes of the layers that only these images have, each once. */
  freedBy(removed: readonly ListedImage[]): number;
  /** The containerd image store also keeps compressed layers, and reports only their sum. */
  isEstimate: boolean;
}

/** Reads the layers of `all` images, and their sizes for the `candidates`. An engine's own figures do not say with which images a layer is shared. */
export async function readLayerSizes(
  disk: EngineDisk,
  all: readonly ListedImage[],
  candidates: readonly ListedImage[],
): Promise<LayerSizes> {
  const parents = new Set(all.map(({ parentID }) => parentID));
  const isIntermediate = (image: ListedImage) => parents.has(image.id) && allReferences(image).length === 1; // goes with its last child
  const images = candidates.length === 0 ? [] : all.filter((image) => !isIntermediate(image));
  const chains = new Map<ListedImage, string[]>();
  const sizes = new Map<string, number>();
  let isEstimate = false;
  const read = async (image: ListedImage) => {
    const chain = chainIDs(await disk.layersOf(image.id));
    chains.set(image, chain);
    if (!candidates.includes(image)) return;
    const steps = stepsWithLayers(await disk.historyOf(image.id), chain.length);
    const [unpacked_bytes, { size_bytes = 0 }] = [totalSize(steps), image];
    isEstimate ||= unpacked_bytes !== size_bytes;
    const shareOf = (at: number) =>
      unpacked_bytes > 0 ? (steps[at]?.size_bytes ?? 0) / unpacked_bytes : 1 / chain.length;
    // Estimates of a shared layer differ by image, and the result must not depend on their order.
    for (const [at, layer] of chain.entries())
      sizes.set(layer, Math.max(sizes.get(layer) ?? 0, Math.round(size_bytes * shareOf(at))));
  };
  const limiter = new Limiter(concurrentRequests_max);
  await Promise.all(images.map((image) => limiter.run(() => read(image))));
  return {
    isEstimate,
    freedBy(removed) {
      const kept = new Set([...chains].flatMap(([image, chain]) => (removed.includes(image) ? [] : chain)));
      return [...sizes].reduce((sum, [layer, bytes]) => sum + (kept.has(layer) ? 0 : bytes), 0);
    },
  };
}

/** Images share a layer only if they share all below it too. */
const chainIDs = (layers: readonly string[]) => layers.map((_, at) => sha256Hex(layers.slice(0, at + 1).join()));

const withoutLayer =
  /^(?:.*#\(nop\)\s+)?(ARG|CMD|ENTRYPOINT|ENV|EXPOSE|HEALTHCHECK|LABEL|MAINTAINER|ONBUILD|SHELL|STOPSIGNAL|USER|VOLUME|WORKDIR)\b/;

/** A history does not tell a step without a layer from one with an empty layer, so the instruction decides. WORKDIR has one if it creates its directory. */
function stepsWithLayers(history: readonly ImageStep[], layers: number): ImageStep[] {
  const rank = ({ size_bytes, instruction }: ImageStep) => {
    const word = withoutLayer.exec(instruction)?.[1];
    return size_bytes > 0 ? 0 : word === undefined ? 1 : word === 'WORKDIR' ? 2 : 3;
  };
  const chosen = new Set([...history].sort((a, b) => rank(a) - rank(b)).slice(0, layers));
  return history.filter((step) => chosen.has(step));
}
