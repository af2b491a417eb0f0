import { createHmac } from 'node:crypto';

/** HMAC-SHA256 (RFC 2104). It uses no chance, so planning code may call it. */
export function hmacSHA256(key: Uint8Array | string, content: string): Buffer {
  return createHmac('sha256', key).update(content).digest();
}
