import { randomInt } from 'node:crypto';
import { closeSync, openSync, readSync, writeSync } from 'node:fs';

/** `id` is never 0, which can thus stand for no row. */
export type DiskRow<Field extends string> = Record<Field, number> & { readonly id: number; readonly key: string };

/** 8 MiB at most; with ten million keys, a search reads ten rows. */
const buckets = 2 ** 20;
/** A file's name has up to 255 characters, on some file systems of three bytes each. */
const longestKey = 1024;

export function writeFully(fd: number, bytes: Buffer, position: number): void {
  for (let at = 0; at < bytes.length;) at += writeSync(fd, bytes, at, bytes.length - at, position + at);
}

/** Rows of numbers in a file, found by their id or key. Its memory does not grow with their number. */
export class DiskTable<Field extends string> {
  private readonly fd: number;
  /** The newest row of each bucket. On disk a row is: the next of its bucket, the length of its key, its fields, its key. */
  private readonly heads: Float64Array;
  private hasKeys = false;
  private readonly seed = randomInt(2 ** 32);
  private readonly numbers: Float64Array;
  private readonly bytes: Buffer;
  private readonly keyAt: number;
  private end = 1;

  /** It takes over the memory of `former`, whose rows are found only by their ids from then on. */
  constructor(
    path: string,
    private readonly fields: readonly Field[],
    former?: DiskTable<Field>,
  ) {
    former?.forgetKeys();
    this.heads = former?.heads ?? new Float64Array(buckets);
    this.fd = openSync(path, 'w+', 0o600);
    this.keyAt = (2 + fields.length) * 8;
    this.numbers = new Float64Array((this.keyAt + longestKey) / 8);
    this.bytes = Buffer.from(this.numbers.buffer);
  }

  get size_bytes(): number {
    return this.end;
  }

  clear(): void {
    this.forgetKeys();
    this.end = 1;
  }

  close(): void {
    closeSync(this.fd);
  }

  /** Fields that are not given are 0. Without a key, only its id finds it. */
  add(values: Partial<Record<Field, number>>, key = ''): DiskRow<Field> {
    if (key.length > longestKey) throw new Error('a name is too long');
    const id = this.end;
    this.numbers[0] = 0;
    if (key !== '') {
      const bucket = this.bucketOf(key);
      this.numbers[0] = this.heads[bucket] ?? 0;
      this.heads[bucket] = id;
      this.hasKeys = true;
    }
    this.numbers[1] = this.bytes.write(key, this.keyAt, 'latin1');
    this.encode(values);
    writeFully(this.fd, this.bytes.subarray(0, this.keyAt + key.length), id);
    this.end += this.keyAt + key.length;
    return this.decode(id, key);
  }

  get(id: number): DiskRow<Field> {
    return this.decode(id, this.load(id));
  }

  find(key: string): DiskRow<Field> | undefined {
    for (let id = this.heads[this.bucketOf(key)]; id; id = this.numbers[0]) {
      if (this.load(id) === key) return this.decode(id, key);
    }
    return undefined;
  }

  /** In the order in which they were added. */
  *rows(): Generator<DiskRow<Field>> {
    for (let id = 1; id < this.end;) {
      const row = this.get(id);
      id += this.keyAt + row.key.length;
      yield row;
    }
  }

  save(row: DiskRow<Field>): void {
    this.encode(row);
    writeFully(this.fd, this.bytes.subarray(16, this.keyAt), row.id + 16);
  }

  private forgetKeys(): void {
    if (this.hasKeys) this.heads.fill(0);
    this.hasKeys = false;
  }

  /** Returns its key. */
  private load(id: number): string {
    const length = readSync(this.fd, this.bytes, 0, this.bytes.length, id);
    const end = this.keyAt + (this.numbers[1] ?? 0);
    if (length < end) throw new Error('the list of what was sent is damaged');
    return this.bytes.toString('latin1', this.keyAt, end);
  }

  private encode(values: Partial<Record<Field, number>>): void {
    let at = 2;
    for (const field of this.fields) this.numbers[at++] = values[field] ?? 0;
  }

  private decode(id: number, key: string): DiskRow<Field> {
    const row: Record<string, unknown> = { id, key };
    let at = 2;
    for (const field of this.fields) row[field] = this.numbers[at++];
    return row as DiskRow<Field>;
  }

  /** FNV-1a. */
  private bucketOf(key: string): number {
    let hash = this.seed;
    for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
    return (hash ^ (hash >>> 15)) & (buckets - 1);
  }
}
