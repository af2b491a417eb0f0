// How the cluster's state is stored in a repository.
import { decodeText } from '../../../model/text-files.js';

/** Of its record, and of its directory in a snapshot. No volume can have this name, so no `volume` command reaches the state. */
export const stateName = '_cluster-state';

export const isClusterState = ({ Volumes }: { Volumes: readonly string[] }): boolean => Volumes.includes(stateName);

/** The same for a secret and for the owner's copy of it, whatever editor has saved that. */
export function passphraseOf(secret: Uint8Array): string {
  try {
    return decodeText(secret, '').replace(/\r\n?/g, '\n').trim();
  } catch {
    return Buffer.from(secret).toString('base64'); // random bytes
  }
}
