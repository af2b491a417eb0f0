import { statfsSync } from 'node:fs';
import { ShoalError } from '../../../../model/errors.js';
import { spaceShortage } from '../../../../model/node/disks.js';
import { inheritedReserve } from '../../../../worker/helper-containers/reserve-variable.js';

/** Throws unless the disk of `folder` can take `needed_bytes` more, and keep the reserve that the node needs. */
export function requireRoom(folder: string, what: string, needed_bytes = 0, advice = ''): void {
  const shortage = shortageAt(folder, needed_bytes);
  if (shortage)
    throw new ShoalError('failed-precondition', `not enough disk space on this node for ${what}: ${shortage}${advice}`);
}

export const shortageAt = (folder: string, needed_bytes: number): string | undefined =>
  spaceShortage(statfsSync(folder), inheritedReserve(), needed_bytes);
