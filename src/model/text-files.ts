import { isUtf8 } from 'node:buffer';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { ShoalError } from './errors.js';

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, by the WHATWG algorithm "decode". Invalid bytes become U+FFFD, so this is for formats in which they
 * may be part of comments.
 */
export function decodeLossy(content: Uint8Array): string {
  return legacyHookDecode(content);
}

/** For stored secrets, which cannot be saved again. Their formats have no zero bytes, so leaving those out reads UTF-16 without a mark, too. */
export const decodeSecret = (content: Uint8Array): string => decodeLossy(content).replaceAll('\0', '');

/** As `decodeLossy`, but throws `ShoalError` for invalid and zero bytes. It names file and line, and quotes nothing: a line may be a password. */
export function decodeText(content: Uint8Array, file: string): string {
  const text = decodeLossy(content);
  // U+FFFD in valid UTF-8 is the file's own.
  const at = text.search(isUtf8(content) ? /\0/ : /[\0\uFFFD]/);
  if (at < 0) return text;
  const line = text.slice(0, at).split(/\r\n?|\n/).length;
  throw new ShoalError(
    'invalid-argument',
    `${file}:${line}: invalid UTF-8 text: save the file as UTF-8, or as UTF-16 with a byte order mark`,
  );
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EISDIR: 'is a directory',
  EACCES: 'permission denied',
  ENOTDIR: 'not a directory',
  ENOSPC: 'no space left on device',
  EROFS: 'read-only file system',
};

/** Formats a file error like Docker: `open /x: no such file or directory`. */
export function fileErrorMessage(path: string, thrown: unknown): string {
  const { code = 'failed' } = thrown as NodeJS.ErrnoException;
  return `open ${path}: ${reasons[code] ?? code}`;
}
