import { createHash, timingSafeEqual } from 'node:crypto';
import { hmacSHA256 } from '../../model/hmac.js';
import { newID } from '../../model/ids.js';
import type { Random } from '../../model/random.js';
import type { AccessToken } from '../../model/types.js';

// An access token is `SHLTKN-1-ID-SECRET`. The cluster keeps a hash of the secret alone; 256 random bits need no slow one. A session of the dashboard is
// a cookie `ID.END.NONCE.MAC`, which any manager can check, since the key of the MAC is that hash.

const tokenForm = /^SHLTKN-1-([0-9a-z]{25})-([0-9a-z]{50})$/;
const sessionForm = /^([0-9a-z]{25})\.([0-9a-z]{1,12})\.([0-9a-z]{25})\.([\w-]{43})$/;

/** The text of a new token, and what the cluster keeps of it. */
export function createSecret(id: string, random: Random): { text: string; hash: Buffer } {
  const secret = `${newID(random)}${newID(random)}`;
  return { text: `SHLTKN-1-${id}-${secret}`, hash: hashOf(secret) };
}

/** The id in the text of a token; undefined if it is none. */
export function tokenIDOf(text: string): string | undefined {
  return tokenForm.exec(text)?.[1];
}

export function isSecretOf(token: AccessToken, text: string): boolean {
  return timingSafeEqual(hashOf(tokenForm.exec(text)?.[2] ?? ''), Buffer.from(token.SecretHash));
}

export interface DashboardSession {
  tokenID: string;
  /** Milliseconds since 1970. */
  end_ms: number;
  nonce: string;
}

export function createSession(token: AccessToken, end_ms: number, random: Random): string {
  const content = `${token.ID}.${end_ms.toString(36)}.${newID(random)}`;
  return `${content}.${hmacSHA256(token.SecretHash, content).toString('base64url')}`;
}

/** What a session's text says; it is true only if `isSessionOf` says so. */
export function parseSession(text: string): DashboardSession | undefined {
  const [, tokenID = '', end = '', nonce = ''] = sessionForm.exec(text) ?? [];
  return tokenID === '' ? undefined : { tokenID, end_ms: Number.parseInt(end, 36), nonce };
}

export function isSessionOf(token: AccessToken, text: string): boolean {
  const at = text.lastIndexOf('.');
  const mac = Buffer.from(text.slice(at + 1), 'base64url');
  const expected = hmacSHA256(token.SecretHash, text.slice(0, at));
  return mac.length === expected.length && timingSafeEqual(mac, expected);
}

function hashOf(secret: string): Buffer {
  return createHash('sha256').update(secret).digest();
}
