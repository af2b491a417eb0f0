import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { ShoalError } from '../../model/errors.js';

/** A 256-bit key that encrypts data on this node's disk. Encrypted data starts with the id of its key. */
export interface DataKey {
  id: number;
  key: Buffer;
}

const cipher = 'aes-256-gcm';
export const keyBytes = 32;
const idBytes = 4;
const nonceBytes = 12;
const tagBytes = 16;
const noncesAtOnce = 256; // one system call per nonce cost as much as the encryption

/** Creates a data key whose id follows those of `before`. */
export function newDataKey(before: readonly DataKey[]): DataKey {
  return { id: Math.max(0, ...before.map(({ id }) => id)) + 1, key: randomBytes(keyBytes) };
}

/**
 * Encrypts data with its newest key, and decrypts data of all its keys. AES-256-GCM with random nonces (NIST SP 800-38D, 8.2.2: safe for
 * 2^32 records per key); `place` is authenticated, so that records cannot be moved.
 */
export class KeyRing {
  readonly overheadBytes = idBytes + nonceBytes + tagBytes;
  #keys: readonly DataKey[];
  readonly #used = new Set<number>();
  #nonces = Buffer.alloc(0);

  /** Oldest first, at least one. */
  constructor(keys: readonly DataKey[]) {
    if (keys.length === 0) throw new ShoalError('internal', 'no key to encrypt the state with');
    this.#keys = [...keys];
  }

  get keys(): readonly DataKey[] {
    return this.#keys;
  }

  /** The newest key and those that have encrypted or decrypted something. After a whole disk was read, the others are no longer needed. */
  get usedKeys(): readonly DataKey[] {
    return this.#keys.filter((key) => key === this.#newest || this.#used.has(key.id));
  }

  get #newest(): DataKey {
    return this.#keys.at(-1)!;
  }

  /** The last key encrypts from now on. */
  setKeys(keys: readonly DataKey[]): void {
    this.#keys = [...keys];
  }

  seal(plain: Uint8Array, place: string): Buffer {
    const { id, key } = this.#newest;
    this.#used.add(id);
    const head = Buffer.allocUnsafe(idBytes + nonceBytes);
    head.writeUInt32LE(id);
    this.#nextNonce().copy(head, idBytes);
    const seal = createCipheriv(cipher, key, head.subarray(idBytes)).setAAD(Buffer.from(place));
    return Buffer.concat([head, seal.update(plain), seal.final(), seal.getAuthTag()]);
  }

  /** Random bytes that are used only once. */
  #nextNonce(): Buffer {
    if (this.#nonces.length === 0) this.#nonces = randomBytes(nonceBytes * noncesAtOnce);
    const nonce = this.#nonces.subarray(0, nonceBytes);
    this.#nonces = this.#nonces.subarray(nonceBytes);
    return nonce;
  }

  /** Throws unless the data was encrypted for this place with one of the keys. */
  open(sealed: Uint8Array, place: string): Buffer {
    const bytes = Buffer.from(sealed.buffer, sealed.byteOffset, sealed.byteLength);
    if (bytes.length < this.overheadBytes) throw unreadableError('it is too short');
    const id = bytes.readUInt32LE();
    const key = this.#keys.find((one) => one.id === id)?.key;
    if (key === undefined) throw unreadableError(`it was encrypted with key ${id}, which is missing`);
    const open = createDecipheriv(cipher, key, bytes.subarray(idBytes, idBytes + nonceBytes), {
      authTagLength: tagBytes,
    });
    open.setAAD(Buffer.from(place)).setAuthTag(bytes.subarray(-tagBytes));
    try {
      const plain = Buffer.concat([open.update(bytes.subarray(idBytes + nonceBytes, -tagBytes)), open.final()]);
      this.#used.add(id);
      return plain;
    } catch {
      throw unreadableError('it was modified or moved');
    }
  }
}

function unreadableError(what: string): Error {
  return new Error(`encrypted data cannot be read: ${what}`);
}
