import { scryptSync } from 'node:crypto';

/** As slow as restic's own keys, so that a worker cannot guess the password faster. Repositories have the results, so neither this nor the salt may change. */
const scryptCost = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 ** 2 };
const derivedKeys = new Map<string, Buffer>();

/** What a worker gets in place of the cluster's backup password. */
export function workerKeyOf(password: string): Buffer {
  return derivedKeys.getOrInsertComputed(password, () =>
    Buffer.from(scryptSync(password, 'shoal worker key', 32, scryptCost).toString('hex')),
  );
}
