/** What takes space in an engine's data directory. Calls throw what those of `Engine` throw. */
export interface EngineDisk {
  /** Has the engine measure its files, which can take minutes. With `only`, the rest of the result means nothing. */
  measure(only?: 'image' | 'build-cache'): Promise<EngineSizes>;
  /** The IDs of the images of all containers, also stopped ones. */
  listUsedImages(): Promise<Set<string>>;
  /** The digests of an image's unpacked layers, lowest first; none if the image is gone. */
  layersOf(id: string): Promise<string[]>;
  /** Oldest first. */
  historyOf(id: string): Promise<ImageStep[]>;
  /** Takes children before their parents. Resolves with the IDs that the engine has removed. */
  removeBuildCache(ids: readonly string[]): Promise<string[]>;
}

export interface EngineSizes {
  /** Counts each layer once. */
  images_bytes: number;
  containers_bytes: number;
  volumes_bytes: number;
  buildCache: BuildCacheRecord[];
}

export interface ImageStep {
  instruction: string;
  size_bytes: number;
}

/** Of BuildKit. */
export interface BuildCacheRecord {
  id: string;
  parents: string[];
  /** 0 for a layer that an image has too. */
  size_bytes: number;
  createdAt_ms: number;
  usedAt_ms: number;
  isInUse: boolean;
}

export const totalSize = (items: readonly { size_bytes: number }[]): number =>
  items.reduce((sum, { size_bytes }) => sum + size_bytes, 0);
