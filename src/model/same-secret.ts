import { createHash, timingSafeEqual } from 'node:crypto';

const digestOf = (text: string) => createHash('sha256').update(text).digest();

/**
 * Compares in constant time. It compares digests, so that a guess of the right length is refused no later than any other.
 * False if `given` is not a string, such as a missing header.
 */
export function isSameSecret(given: unknown, expected: string): boolean {
  return typeof given === 'string' && timingSafeEqual(digestOf(given), digestOf(expected));
}
