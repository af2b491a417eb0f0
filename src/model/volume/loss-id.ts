import { sha256Hex } from '../sha256.js';
import { lossIDLength } from './data-loss.js';

/** The same on every manager. It has only letters, because YAML would read some hexadecimal IDs as numbers. */
export const lossID = (description: string): string =>
  [...sha256Hex(description).slice(0, lossIDLength)]
    .map((digit) => 'abcdefghijklmnop'[Number.parseInt(digit, 16)])
    .join('');
