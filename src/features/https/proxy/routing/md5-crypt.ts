import type { createHash } from 'node:crypto';

/**
 * The hash of a password with the salt of `setting`, a hash that begins with "$apr1$" or "$1$": Poul-Henning Kamp's MD5 crypt.
 * Its text runs in another thread, so it may use nothing outside itself.
 */
export function md5Crypt(create: typeof createHash, text: string, setting: string): string {
  const [, kind, salt = ''] = setting.split('$');
  const password = Buffer.from(text);
  const md5 = (...parts: (string | Buffer)[]) =>
    parts.reduce((hash, part) => hash.update(part), create('md5')).digest();
  const parts = [password, `$${kind}$`, salt, Buffer.alloc(password.length, md5(password, salt, password))];
  for (let bits = password.length; bits > 0; bits >>= 1) parts.push(bits & 1 ? '\0' : password.subarray(0, 1));
  let sum = md5(...parts);
  for (let round = 0; round < 1000; round++) {
    const [first, last] = round & 1 ? [password, sum] : [sum, password];
    sum = md5(first, round % 3 ? salt : '', round % 7 ? password : '', last);
  }
  const digits = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
  let encoded = '';
  for (const places of [[0, 6, 12], [1, 7, 13], [2, 8, 14], [3, 9, 15], [4, 10, 5], [11]]) {
    const value = places.reduce((all, at) => (all << 8) | sum[at]!, 0);
    for (let digit = 0; digit <= places.length; digit++) encoded += digits[(value >> (6 * digit)) & 63];
  }
  return `$${kind}$${salt}$${encoded}`;
}
