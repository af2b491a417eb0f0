// A web server that runs as root serves every file of its directory, but no extended attribute. Moves and restores keep both.
import { createCipheriv, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { libc } from '../../../model/libc.js';

const getAttribute = libc.func('long fgetxattr(int, const char *, void *, size_t)');
const setAttribute = libc.func('int fsetxattr(int, const char *, void *, size_t, int)');
const keyAttribute = 'user.shoal.key';
const key_bytes = 32;

/** Also decrypts. Each key is used for one text. */
const encrypt = (key: Buffer, text: Buffer) => createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(text);

/** Writes plain text on a file system without extended attributes. */
export function writeEncrypted(file: number, text: string): void {
  const key = randomBytes(key_bytes);
  const hasKey = setAttribute(file, keyAttribute, key, key_bytes, 0) === 0;
  fs.writeFileSync(file, hasKey ? encrypt(key, Buffer.from(text)) : text);
}

export function readDecrypted(file: number): Buffer {
  const [key, text] = [Buffer.alloc(key_bytes), fs.readFileSync(file)];
  return getAttribute(file, keyAttribute, key, key_bytes) === key_bytes ? encrypt(key, text) : text;
}
