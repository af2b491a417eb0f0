import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import { deflateRaw, inflateRaw } from 'node:zlib';
import { framed, StreamReader } from '../../model/async/stream-reader.js';
import { ShoalError } from '../../model/errors.js';
import { tryParseJSON } from '../../model/text.js';

// A backup: one line of JSON that anybody can read, then the cluster's state as a snapshot of the store, in encrypted frames. Each frame is its length
// (four bytes) and the compressed data, encrypted with AES-256-GCM. The key follows from the passphrase and the header's salt, the nonce from the
// frame's number; the header and whether a frame is the last one are authenticated with it. So a file that was changed, cut off or put together from others does not open.
// If stacks have uploaded files, an empty frame follows the snapshot, and then a frame for each batch of blobs.

export interface BackupHeader {
  /** Version of Shoal that wrote it. */
  version: string;
  featureLevel: number;
  /** The oldest version that can open it. */
  neededVersion: string;
  clusterID: string;
  /** Raft index of the state. */
  index: number;
  /** RFC 3339. */
  createdAt: string;
}

/** Raised when an older build would misread a file. */
const format = 1;
const key_bytes = 32;
const tag_bytes = 16;
const header_bytes_max = 64 * 1024;
/** Far above any chunk of a snapshot; a length beyond it is damage. */
const frame_bytes_max = 256 * 1024 * 1024;
/** 64 MiB and a fifth of a second a guess (OWASP's recommendation for scrypt is N = 2^17, r = 8). */
const scryptCost = { N: 2 ** 16, r: 8, p: 2, maxmem: 256 * 1024 * 1024 };

const compress = promisify(deflateRaw);
const decompress = promisify(inflateRaw);

function deriveKey(passphrase: string, salt: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(passphrase.normalize('NFC'), salt, key_bytes, scryptCost, (error, key) =>
      error ? reject(error) : resolve(key),
    );
  });
}

function nonceOf(frame: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(frame, 6, 6);
  return nonce;
}

const additional = (line: Buffer, isLast: boolean) => Buffer.concat([line, Buffer.from([isLast ? 1 : 0])]);

/** Yields the bytes of the file. */
export async function* writeBackup(
  header: BackupHeader,
  passphrase: string,
  snapshot: AsyncIterable<Uint8Array>,
): AsyncIterable<Buffer> {
  const salt = randomBytes(16);
  const line = Buffer.from(`${JSON.stringify({ shoalBackup: format, ...header, salt: salt.toString('hex') })}\n`);
  yield line;
  const key = await deriveKey(passphrase, salt);
  let frame = 0;
  const encrypt = async (chunk: Uint8Array, isLast: boolean) => {
    const cipher = createCipheriv('aes-256-gcm', key, nonceOf(frame++)).setAAD(additional(line, isLast));
    return framed(Buffer.concat([cipher.update(await compress(chunk)), cipher.final(), cipher.getAuthTag()]));
  };
  for await (const chunk of snapshot) yield encrypt(chunk, false);
  yield encrypt(Buffer.alloc(0), true);
}

const damaged = (how: string) => new ShoalError('invalid-argument', `the backup is damaged: ${how}`);

function parseHeader(line: Buffer | undefined): BackupHeader & { salt: string } {
  const notOurs = new ShoalError('invalid-argument', 'this file is not a backup of a Shoal cluster');
  if (line === undefined) throw notOurs;
  const fields = tryParseJSON(line.toString('utf8')) as Record<string, unknown> | undefined;
  if (typeof fields?.shoalBackup !== 'number') throw notOurs;
  const header = fields as unknown as BackupHeader & { shoalBackup: number; salt: string };
  if (header.shoalBackup > format) {
    throw new ShoalError('failed-precondition', `the backup needs shoal ${header.neededVersion} or newer`);
  }
  if (!/^[0-9a-f]{32}$/.test(String(header.salt))) throw damaged('its first line has no salt');
  return header;
}

/**
 * Reads a backup. `snapshot` throws `invalid-argument` on a wrong passphrase and on damage; the file is good only once it has ended.
 */
export async function readBackup(
  stream: AsyncIterable<Uint8Array>,
  passphrase: string,
): Promise<{ header: BackupHeader; snapshot: AsyncIterable<Uint8Array> }> {
  const reader = new StreamReader(stream);
  const line = await reader.line(header_bytes_max);
  const { salt, ...header } = parseHeader(line);
  const key = await deriveKey(passphrase, Buffer.from(salt, 'hex'));
  return { header, snapshot: decryptFrames(reader, line!, key) };
}

async function* decryptFrames(reader: StreamReader, line: Buffer, key: Buffer): AsyncIterable<Uint8Array> {
  for (let frame = 0; ; frame++) {
    const length = (await reader.take(4))?.readUInt32BE();
    if (length === undefined) throw damaged('it is truncated');
    if (length < tag_bytes || length > frame_bytes_max) throw damaged(`frame ${frame} has an invalid length`);
    const data = await reader.take(length);
    if (data === undefined) throw damaged('it is truncated');
    const { plain, isLast } = decryptFrame(data, frame, line, key);
    if (!isLast) {
      yield await decompress(plain);
      continue;
    }
    if (!(await reader.isAtEnd())) throw damaged('it has unexpected trailing data');
    return;
  }
}

function decryptFrame(data: Buffer, frame: number, line: Buffer, key: Buffer): { plain: Buffer; isLast: boolean } {
  const body = data.subarray(0, -tag_bytes);
  for (const isLast of [false, true]) {
    const decipher = createDecipheriv('aes-256-gcm', key, nonceOf(frame)).setAAD(additional(line, isLast));
    decipher.setAuthTag(data.subarray(-tag_bytes));
    const plain = decipher.update(body);
    try {
      decipher.final();
      return { plain, isLast };
    } catch {
      // neither, or the other kind
    }
  }
  throw frame === 0
    ? new ShoalError('invalid-argument', 'the passphrase is wrong, or the backup is damaged at its beginning')
    : damaged(`frame ${frame} was changed`);
}
