import { createHash, X509Certificate } from 'node:crypto';
import { ShoalError } from '../../model/errors.js';
import { type Random, systemRandom } from '../../model/random.js';
import { isSameSecret } from '../../model/same-secret.js';

// Docker's format (swarmkit ca/config.go GenerateJoinToken): 256 bits take 50 characters in base 36, 128 bits take 25.
const digestLength = 50;
const secretLength = 25;
const form = /^SWMTKN-1-([0-9a-z]{50})-([0-9a-z]{25})$/;

function base36(bytes: Uint8Array, length: number): string {
  return BigInt(`0x${Buffer.from(bytes).toString('hex')}`)
    .toString(36)
    .padStart(length, '0');
}

/** Digest of a root certificate (PEM) in join tokens: base 36 of SHA-256 over its DER. Throws if it is not a certificate. */
export function rootDigest(rootPEM: string): string {
  return base36(createHash('sha256').update(new X509Certificate(rootPEM).raw).digest(), digestLength);
}

/** Creates a join token: the root's digest and 128 random bits. */
export function newJoinToken(rootPEM: string, random: Random = systemRandom): string {
  const secret = Uint8Array.from({ length: 16 }, () => random.below(256));
  return `SWMTKN-1-${rootDigest(rootPEM)}-${base36(secret, secretLength)}`;
}

export interface JoinToken {
  rootDigest: string;
  secret: string;
}

/** Throws `invalid-argument` if the token does not have Docker's format. The message never contains the token. */
export function parseJoinToken(token: string): JoinToken {
  const parts = form.exec(token);
  if (parts === null) throw new ShoalError('invalid-argument', 'invalid join token');
  return { rootDigest: parts[1]!, secret: parts[2]! };
}

/** Compares tokens in constant time. A cluster without a token admits nobody. */
export function isSameToken(given: string, expected: string): boolean {
  return expected !== '' && isSameSecret(given, expected);
}
