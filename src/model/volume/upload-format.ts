import { hash } from 'node:crypto';
import { basename, dirname } from 'node:path';
import { ShoalError } from '../errors.js';
import { compareCodeUnits, tryParseJSON } from '../text.js';

// An upload is a tree of blobs, each named by its SHA-256: a root lists pages, a page lists entries, and a file's entry lists its chunks. Pages end where
// the paths say so, so a changed file changes only its chunks, its page and the root.

export const blob_bytes_max = 1024 ** 2;
/** Of one deployment. A backup of the cluster's state holds the uploads in memory. */
export const uploadLimits = { bytes: 256 * 1024 ** 2, entries: 50_000 };
export const uploadLimitsText = '256 MiB in 50,000 files';
/** Names that nodes use for their records and drafts. */
export const reservedPrefix = '.shoal-files';

/** The install record of a read-only upload, or of a single file without marks. */
export const recordBeside = (path: string): string => `${dirname(path)}/${reservedPrefix}.${basename(path)}.record`;

const pageEntries_max = 200;

/** A directory, unless it has `chunks` or `link`. */
export interface UploadEntry {
  /** Below the mount's source; '' if that is a single file. */
  path: string;
  chunks?: string[];
  size?: number;
  mode?: number;
  link?: string;
}

/** Resolves with the blobs that it finds, by digest. */
export type ReadBlobs = (digests: readonly string[]) => Promise<ReadonlyMap<string, Buffer>>;

export const blobDigest = (blob: Uint8Array | string): string => hash('sha256', blob);
export const isBlobDigest = (text: unknown): text is string => typeof text === 'string' && /^[\da-f]{64}$/.test(text);

/** Equal for entries with the same content. */
export const contentKey = ({ chunks, link }: Omit<UploadEntry, 'path'>): string =>
  chunks ? `file:${chunks}` : link === undefined ? 'directory' : `link:${link}`;

export const sizeOfAll = (entries: readonly UploadEntry[]) => entries.reduce((sum, { size = 0 }) => sum + size, 0);

/** Returns the upload's digest, and adds its root and pages to `lists`. */
export function encodeUpload(entries: readonly UploadEntry[], lists: Map<string, Buffer>): string {
  const add = (list: unknown[]) => {
    const blob = Buffer.from(JSON.stringify(list));
    lists.set(blobDigest(blob), blob);
    return blobDigest(blob);
  };
  const pages: UploadEntry[][] = [];
  for (const entry of [...entries].sort((a, b) => compareCodeUnits(a.path, b.path))) {
    const isFull = (pages.at(-1)?.length ?? pageEntries_max) >= pageEntries_max;
    if (isFull || blobDigest(entry.path) < '04') pages.push([]); // one path in 64
    pages.at(-1)!.push(entry);
  }
  return add(pages.map(add));
}

/** `missing`: the root or pages that `read` lacks. Throws `invalid-argument` for a malformed or oversized upload. */
export async function decodeUpload(digest: string, read: ReadBlobs) {
  const root = (await read([digest])).get(digest);
  const pages = root ? parseList(root, isBlobDigest) : [];
  const entries: UploadEntry[] = [];
  const missing = root ? [] : [digest];
  let listed_bytes = 0;
  for (let at = 0; at < pages.length; at += pagesAtOnce) {
    const wanted = pages.slice(at, at + pagesAtOnce);
    const found = await read(wanted);
    for (const page of wanted) {
      const blob = found.get(page);
      if (blob === undefined) missing.push(page);
      else for (const entry of parseList(blob, isUploadEntry)) entries.push(entry);
      listed_bytes += blob?.length ?? 0;
    }
    checkUploadSize(entries, listed_bytes > lists_bytes_max);
  }
  return { entries, lists: [digest, ...pages], missing };
}

const pagesAtOnce = 32;
const lists_bytes_max = 24 * 1024 ** 2;

export function checkUploadSize(entries: readonly UploadEntry[], isTooLarge = false): void {
  if (isTooLarge || entries.length > uploadLimits.entries || sizeOfAll(entries) > uploadLimits.bytes)
    throw new ShoalError('invalid-argument', `the project's files exceed the upload limit of ${uploadLimitsText}`);
}

function parseList<T>(blob: Buffer, isItem: (item: unknown) => item is T): T[] {
  const list = tryParseJSON(blob.toString());
  if (Array.isArray(list) && list.every(isItem)) return list;
  throw new ShoalError('invalid-argument', `the file list ${blobDigest(blob)} is malformed`);
}

export const isPlainName = (name: string): boolean => !/^\.{0,2}$|\0/.test(name) && !name.startsWith(reservedPrefix);

export function isUploadEntry(value: unknown): value is UploadEntry {
  const { path, chunks, size, mode, link = '' } = (value ?? {}) as Record<string, unknown>;
  if (typeof path !== 'string' || (path !== '' && !path.split('/').every(isPlainName))) return false;
  if (chunks === undefined) return path !== '' && typeof link === 'string' && size === undefined;
  if (!Array.isArray(chunks) || typeof size !== 'number' || size < 0 || mode !== (Number(mode) & 0o777)) return false;
  return chunks.every(isBlobDigest) && chunks.length === Math.ceil(size / blob_bytes_max);
}

/** Of the extended attributes by which nodes recognise what they have installed. */
export const markPrefix = 'user.shoal.';
