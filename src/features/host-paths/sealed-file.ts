import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { constants } from 'node:os';
import { checkedCall, koffi, libc } from '../../model/libc.js';
import { recordKeyAttribute } from '../../model/volume/upload-format.js';

// A web server may serve any file of a mounted directory, but no extended attributes. Moves and backups keep those, so the key travels with its file.

const setAttribute = libc.func('int fsetxattr(int, const char *, void *, size_t, int)');
const getAttribute = libc.func('long fgetxattr(int, const char *, void *, size_t)');
const algorithm = 'aes-256-ctr';
const key_bytes = 32;
/** Each key is used once. */
const counter = Buffer.alloc(16);

/** Encrypts the text, unless the file system has no extended attributes. */
export function writeSealed(file: number, text: string): void {
  const key = randomBytes(key_bytes);
  const result = setAttribute(file, recordKeyAttribute, key, key_bytes, 0);
  if (result < 0 && koffi.errno() !== constants.errno.EOPNOTSUPP) checkedCall('setxattr', result);
  fs.writeFileSync(file, result < 0 ? text : createCipheriv(algorithm, key, counter).update(text));
}

/** The result is garbage if the file was copied without its attribute. */
export function readSealed(file: number): string {
  const [key, stored] = [Buffer.alloc(key_bytes), fs.readFileSync(file)];
  const hasKey = getAttribute(file, recordKeyAttribute, key, key_bytes) === key_bytes;
  return (hasKey ? createDecipheriv(algorithm, key, counter).update(stored) : stored).toString();
}
