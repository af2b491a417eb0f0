import { newID } from '../../../../model/ids.js';
import type { Random } from '../../../../model/random.js';

// Repositories that no label names keep their password through a rotation, so a secret keeps it too. Only admins may use it.

export const isOldPassword = (secretName: string): boolean => /^shoal-old-password-\w{8}$/.test(secretName);

export function oldPasswordSecret(Data: Uint8Array, random: Random) {
  const ID = newID(random);
  return { ID, Spec: { Name: `shoal-old-password-${ID.slice(0, 8)}`, Data } };
}
