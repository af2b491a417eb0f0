// How the cluster's state is stored in a repository.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { copyName } from '../../../model/service/image-name.js';
import { sha256Hex } from '../../../model/sha256.js';
import type { BackupSnapshot } from '../../../model/types.js';

/** Of its record, and of its directory in a snapshot. No volume can have this name, so no `volume` command reaches the state. */
export const stateName = '_cluster-state';

export const isClusterState = ({ Volumes }: { Volumes: readonly string[] }): boolean => Volumes.includes(stateName);

/**
 * The same for a secret and for the owner's copy of it, whatever editor has saved that. Snapshots are encrypted with the result, so it must never change
 * for any bytes: random ones with a zero among the first two count as UTF-16, too.
 */
export function passphraseOf(secret: Uint8Array): string {
  const [first, second] = secret;
  const unmarked = first && second === 0 ? 'utf-16le' : first === 0 && second ? 'utf-16be' : 'utf-8';
  try {
    const text = new TextDecoder(getBOMEncoding(secret) ?? unmarked, { fatal: true }).decode(secret);
    return text.replace(/\r\n?/g, '\n').trim();
  } catch {
    return Buffer.from(secret).toString('base64'); // random bytes
  }
}

/** Under this name a snapshot has the archive of an image. `reference`: as in NodeImage. */
export const imageSnapshotName = (reference: string): string =>
  `_image.${copyName(reference.includes('@') ? reference : `${reference}@${sha256Hex(reference)}`)
    .replace(/[^\w.-]/g, '-')
    .slice(-200)}`;

/** The series of the images that the states of one cluster need. */
export const imageSeriesOf = (stateSeries: string): string => stateSeries.replace(stateName, '_images');

export const findImageSnapshot = (all: readonly BackupSnapshot[], stateSeries: string, reference: string) =>
  all.findLast(
    ({ Series, Volumes }) => Series === imageSeriesOf(stateSeries) && Volumes[0] === imageSnapshotName(reference),
  );
