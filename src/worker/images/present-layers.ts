import type { ImageDescription } from '../../model/types.js';
import { parseArchiveFile } from './archive.js';

interface Layers {
  /** Names in the archive, from the lowest layer on. */
  files: readonly string[];
  /** Digests of their unpacked content, in the same order. */
  digests: readonly string[];
}

/** The layers of an archive; none when it does not say. */
function layersOf({ Files }: ImageDescription): Layers {
  const none = { files: [], digests: [] };
  const dataOf = (name: string) => Files.find(({ Name }) => Name === name)?.Data ?? Buffer.alloc(0);
  const manifest = dataOf('manifest.json');
  if (manifest.length === 0) return none;
  const [image] = parseArchiveFile<{ Config?: string; Layers?: string[] }[]>('manifest.json', manifest);
  const config = dataOf(image?.Config ?? '');
  if (config.length === 0) return none; // too large to come with the description
  const { rootfs } = parseArchiveFile<{ rootfs?: { diff_ids?: string[] } }>('the configuration', config);
  const [files, digests] = [image?.Layers ?? [], rootfs?.diff_ids ?? []];
  return files.length === digests.length ? { files, digests } : none;
}

/**
 * The files of layers that need not travel. `present` has the layers of each image of the node: a layer counts as the same only on top of the same ones. Files
 * that other layers need too are not among them.
 */
export function unneededFiles(description: ImageDescription, present: readonly (readonly string[])[]): Set<string> {
  const { files, digests } = layersOf(description);
  const count = Math.max(0, ...present.map((layers) => countShared(digests, layers)));
  const needed = new Set(files.slice(count));
  for (const { Name, LinkTarget } of description.Files) {
    // `../<folder>/layer.tar`: older engines write a layer that occurs twice as a link.
    if (LinkTarget !== '' && needed.has(Name)) needed.add(LinkTarget.replace(/^\.\.\//, ''));
  }
  return new Set(files.slice(0, count).filter((name) => !needed.has(name)));
}

/** By the name of a file, the SHA-256 that its content is to have, where the archive tells it. */
export function digestsOfFiles(description: ImageDescription): Map<string, string> {
  const { files, digests } = layersOf(description);
  return new Map(
    description.Files.flatMap(({ Name, LinkTarget }): [string, string][] => {
      // The containerd image store exports layers compressed, so their names tell more than their digests.
      const digest = /(?:^blobs\/sha256\/|^sha256:)([0-9a-f]{64})$/;
      const found = digest.exec(Name) ?? digest.exec(digests[files.indexOf(Name)] ?? '');
      return found && LinkTarget === '' ? [[Name, found[1]!]] : [];
    }),
  );
}

function countShared(one: readonly string[], other: readonly string[]): number {
  const end = one.findIndex((digest, at) => digest !== other[at]);
  return end < 0 ? one.length : end;
}
