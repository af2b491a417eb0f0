import { createDecipheriv, createHash } from 'node:crypto';

// The age library decrypts a file's data key. Each value is AES-256-GCM with its path as additional data, and a SHA-512 of all values protects the whole.

export interface StackKey {
  identity: string;
  recipient: string;
}

/** Flat, with the names that it has in an INI file, such as `age__list_0__map_enc`. */
export type Metadata = Map<string, string>;

/** What to print in place of a decrypted value. `path`: its keys, each with a colon behind it. */
export type Replacer = (path: string, value: string) => string;

/** An encrypted file, in any format. */
export interface SopsFile {
  metadata: Metadata;
  decrypt(cipher: SopsCipher, replace: Replacer | undefined): Buffer;
}

export interface Decrypted {
  bytes: Buffer;
  /** `str`, `int`, `float`, `bool`, `time` or `comment`. */
  type: string;
}

const encryptedValue = /^ENC\[AES256_GCM,data:([^,]*),iv:([^,]+),tag:([^,]+),type:(\w+)\]/;

export class SopsCipher {
  /** The values that were encrypted. */
  readonly secrets: string[] = [];
  readonly #hash = createHash('sha512');
  readonly #hashesOnlyEncrypted: boolean;

  constructor(
    private readonly key: Uint8Array,
    private readonly metadata: Metadata,
  ) {
    this.#hashesOnlyEncrypted = metadata.get('mac_only_encrypted') === 'true';
    if (this.#hashesOnlyEncrypted) this.#hash.update(createHash('sha256').update('sops').digest());
  }

  /** Call it for all values in the file's order. Undefined for one that is not encrypted, or that `verify` will refuse. */
  read(value: Buffer, path: Buffer): Decrypted | undefined {
    const found = this.decrypt(value.toString('latin1'), path);
    if (found?.type === 'comment') return found;
    if (found) this.secrets.push(found.bytes.toString());
    if (found || !this.#hashesOnlyEncrypted) this.#hash.update(found?.bytes ?? value);
    return found;
  }

  verify(): void {
    const mac = this.decrypt(this.metadata.get('mac') ?? '', Buffer.from(this.metadata.get('lastmodified') ?? ''));
    if (mac?.bytes.toString() !== this.#hash.digest('hex').toUpperCase())
      throw new Error('was changed after SOPS had encrypted it; edit it only with sops');
  }

  decrypt(text: string, path: Buffer): Decrypted | undefined {
    const [, data = '', iv = '', tag = '', type] = encryptedValue.exec(text) ?? [];
    if (type === undefined) return undefined;
    try {
      const decipher = createDecipheriv('aes-256-gcm', this.key, Buffer.from(iv, 'base64'), { authTagLength: 16 });
      decipher.setAAD(path).setAuthTag(Buffer.from(tag, 'base64'));
      return { bytes: Buffer.concat([decipher.update(data, 'base64'), decipher.final()]), type };
    } catch {
      return undefined;
    }
  }
}

/** With several key groups, each has a share of the data key. Throws with the end of a sentence about the file `name`. */
export async function decryptDataKey(metadata: Metadata, name: string, key: StackKey): Promise<Uint8Array> {
  const groupOf = (field: string) => /^key_groups__list_\d+/.exec(field)?.[0] ?? '';
  const fields = [...metadata.keys()].filter((field) => /^(?:key_groups.*)?age__list_\d+__map_recipient$/.test(field));
  const own = new Map(
    fields.filter((field) => metadata.get(field) === key.recipient).map((one) => [groupOf(one), one]),
  );
  const groups = new Set([...metadata.keys()].map(groupOf).filter(Boolean)).size;
  const needed = groups > 1 ? Math.max(2, Number(metadata.get('shamir_threshold') ?? groups)) : 1;
  if (own.size < needed)
    throw new Error(
      groups > 1
        ? `needs a key of each of ${needed} key groups, and the stack's key is in ${own.size}; add ${key.recipient} to ${needed} groups in .sops.yaml, and run: sops updatekeys ${name}`
        : `is not encrypted for this stack; add its key with: sops rotate -i --add-age ${key.recipient} ${name}`,
    );
  const { armor, Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  decrypter.addIdentity(key.identity);
  const armored = Array.from(own.values(), (field) => metadata.get(field.replace(/recipient$/, 'enc')) ?? '');
  const shares = await Promise.all(armored.map((text) => decrypter.decrypt(armor.decode(text))));
  return groups > 1 ? combineShares(shares) : shares[0]!;
}

/** Shamir's secret sharing: Lagrange interpolation at zero, for each byte. The last byte of a share is its x. */
function combineShares(shares: readonly Uint8Array[]): Uint8Array {
  const divide = (a: number, b: number) => [...Array(256).keys()].find((one) => multiply(one, b) === a) ?? 0;
  const xs = shares.map((share) => share.at(-1)!);
  const weights = xs.map((x, at) =>
    xs.toSpliced(at, 1).reduce((all, other) => multiply(all, divide(other, x ^ other)), 1),
  );
  return shares[0]!
    .slice(0, -1)
    .map((_, byte) => shares.reduce((sum, share, at) => sum ^ multiply(share[byte]!, weights[at]!), 0));
}

/** In the field GF(2⁸) of AES. */
const multiply = (a: number, b: number): number =>
  b === 0 ? 0 : (b & 1 ? a : 0) ^ multiply((a << 1) ^ (a & 0x80 ? 0x11b : 0), b >> 1);
