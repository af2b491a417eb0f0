import type { Readable } from 'node:stream';
import type { DiskReserve } from '../../model/node/disks.js';
import type { ImageOrigin } from '../../model/service/image-origin.js';
import type { EventStream } from '../engine/engine.js';
import type { EngineDisk } from './engine-disk.js';

/** An image on this node's engine. */
export interface StoredImage {
  /** `sha256:…`. Engines with the containerd image store number the same image differently from others. */
  id: string;
  /** The same on every engine: see `imageKey`. */
  key: string;
  /** Such as `linux/amd64`. */
  platform: string;
  /** The TCP ports of EXPOSE, ascending. */
  exposedPorts?: number[];
  /** In milliseconds since 1970; 0 if the engine does not say. See ImageNames for what the second is worth. */
  createdAt_ms: number;
  taggedAt_ms: number;
  /** Both for the name that it was found by; the digest is '' if it has none in that repository. */
  origin: ImageOrigin;
  digest: string;
  /** Built or loaded: as far as the engine knows, no registry has it. */
  isLocal: boolean;
  /** The stack that it was built for. */
  builtFor?: string;
  /** The engine lists it, but fails to inspect it. Its key and platform are '' then. */
  isUnreadable?: true;
}

export interface ListedImage {
  id: string;
  /** With tags. */
  names: string[];
  /** Such as `nginx@sha256:…`. */
  digests?: string[];
  /** Of a build by the classic builder, or a commit. */
  parentID?: string;
  /** With all its layers, shared or not. */
  size_bytes?: number;
}

/** The images of the node's engine. Calls throw what those of `Engine` throw. */
export interface ImageStore {
  readonly disk: EngineDisk;
  /** By name, digest or ID; undefined if the node does not have it. */
  find(reference: string): Promise<StoredImage | undefined>;
  /** When the image was lately given a name, oldest first. The name is '' for a load, which does not tell it. */
  listNamings(id: string): Promise<{ name: string; at_ms: number }[]>;
  /** Gives the image a further name. */
  tag(id: string, name: string): Promise<void>;
  /** Passes the image's archive to `read`, in the format of `docker save`. */
  export(id: string, signal: AbortSignal, read: (archive: Readable) => Promise<void>): Promise<void>;
  /** Loads an archive in the format of `docker save`. */
  load(archive: Readable, signal: AbortSignal): Promise<void>;
  /** Whether the engine could export the image. With the containerd image store, some run although a part is missing. */
  isComplete(name: string): Promise<boolean>;
  /** The names of images that were built for stacks. */
  listBuilt(): Promise<string[]>;
  /** Takes a name from an image, and deletes the image with its last name. Returns false when a container uses it. */
  remove(name: string): Promise<boolean>;
  list(): Promise<ListedImage[]>;
  /** Calls back when an image changes: with its ID or, for a pull or push, its name. */
  watch(call: (subject: string) => void): Promise<EventStream>;
  /** Resolves once everything that the engine has written so far is on disk. */
  flush(): Promise<void>;
  /** Reads all files of the image. Resolves with what is wrong with them, if anything; throws if that cannot be found out. */
  findDamage(id: string, signal?: AbortSignal, reserve?: DiskReserve): Promise<string | undefined>;
  /** Deletes the image with all its names, and the stopped containers of tasks on it, but no volume. Throws if another container uses it. */
  discard(id: string): Promise<void>;
  /** Of each image of the node the digests of its unpacked layers, from the lowest on. */
  listLayers(): Promise<readonly (readonly string[])[]>;
}

export type ImageIdentity = Pick<StoredImage, 'platform' | 'key' | 'exposedPorts'> & { digest?: string };
