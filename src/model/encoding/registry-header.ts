/**
 * The value of X-Registry-Auth or X-Registry-Config as engines read it: base64url *with* padding. They take any other spelling for no login, and
 * report no error. Node's `base64url` has no padding.
 */
export function encodeRegistryHeader(json: string | Buffer): string {
  return Buffer.from(json).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
}

/** A header in any spelling of base64, as engines read it. */
export function normalizeRegistryHeader(header: string): string {
  return encodeRegistryHeader(Buffer.from(header, 'base64'));
}
