import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ShoalError } from '../../../model/errors.js';
import { tryReadFile } from '../../../model/optional-file.js';
import { tryParseJSON } from '../../../model/text.js';
import type { UpgradePackage } from '../../../model/types.js';
import { packageFileOf, upgradeFiles } from './install-script.js';

const MiB = 1024 * 1024;
/** What must stay free: a manager's log is on the same disk. */
const reserve_bytes = 256 * MiB;

/** The package that such a file of the folder describes. */
export function readPackageRecord(directory: string, name: string): UpgradePackage | undefined {
  return tryParseJSON(tryReadFile(join(directory, name)) ?? '') as UpgradePackage | undefined;
}

export function heldPackage(directory: string): UpgradePackage | undefined {
  const held = readPackageRecord(directory, upgradeFiles.held);
  return held && existsSync(join(directory, packageFileOf(held.Kind))) ? held : undefined;
}

/** Replaces the package that the node holds. If `data` is not what was `offered`, it throws and holds none. */
export async function holdPackage(
  directory: string,
  offered: UpgradePackage,
  data: AsyncIterable<Uint8Array>,
): Promise<void> {
  const record = join(directory, upgradeFiles.held);
  const path = join(directory, packageFileOf(offered.Kind));
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await rm(record, { force: true });
  await rm(path, { force: true });
  await checkRoom(directory, offered.Size);
  try {
    // On the disk before the record that vouches for it.
    await writeFile(path, verified(data, offered), { flush: true });
    await writeFile(record, JSON.stringify(offered));
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}

async function checkRoom(directory: string, size_bytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(directory);
  if (bavail * bsize >= size_bytes + reserve_bytes) return;
  const [free, needed] = [Math.floor((bavail * bsize) / MiB), Math.ceil((size_bytes + reserve_bytes) / MiB)];
  throw new ShoalError('failed-precondition', `${directory} has ${free} MiB free, and ${needed} MiB are needed`);
}

async function* verified(data: AsyncIterable<Uint8Array>, { Size, SHA256 }: UpgradePackage) {
  const hash = createHash('sha256');
  let size_bytes = 0;
  for await (const piece of data) {
    size_bytes += piece.length;
    if (size_bytes > Size) throw new ShoalError('invalid-argument', `the package has more than its ${Size} bytes`);
    hash.update(piece);
    yield piece;
  }
  if (size_bytes < Size) {
    throw new ShoalError('invalid-argument', `the package has ended after ${size_bytes} of its ${Size} bytes`);
  }
  const found = hash.digest('hex');
  if (found !== SHA256) throw new ShoalError('invalid-argument', `the package's SHA-256 is ${found}, not ${SHA256}`);
}
