import { createECDH, createPrivateKey, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { ShoalError } from '../errors.js';
import { type Random, systemRandom } from '../random.js';
import * as der from './der.js';
import { joinPEM, parseCertificates } from './pem-blocks.js';
import { alternativeName, publicKeyInfo, signed } from './x509.js';

/** A server's certificate, and those that lead from it towards a root. Times are RFC 3339. */
export interface ServerChain {
  ChainPEM: string;
  NotBefore: string;
  NotAfter: string;
  /** The host names, wildcards and addresses that it is for, in lower case. */
  names: string[];
  leaf: X509Certificate;
}

/** ECDSA P-256, as PKCS 8 in PEM. */
export function newKey(random: Random = systemRandom): string {
  const curve = createECDH('prime256v1');
  let secret: Buffer;
  // It must be below the order of the curve, which begins with four bytes 0xff, and above 0.
  do secret = randomBytesOf(random, 32);
  while (secret.readUInt32BE() === 0xffffffff || secret.readUInt32BE() === 0);
  curve.setPrivateKey(secret);
  const point = curve.getPublicKey();
  const [d, x, y] = [secret, point.subarray(1, 33), point.subarray(33)].map((part) => part.toString('base64url'));
  const key = createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', d: d!, x: x!, y: y! } });
  return key.export({ format: 'pem', type: 'pkcs8' }).toString();
}

export const randomBytesOf = (random: Random, length: number) =>
  Buffer.from(Array.from({ length }, () => random.below(256)));

/** A signing request in DER, for a key from `newKey`. It has no subject, into which a name of more than 64 characters would not fit. */
export function signingRequest(keyPEM: string, name: string): Buffer {
  const key = createPrivateKey(keyPEM);
  const extensions = der.sequence(der.objectID('1.2.840.113549.1.9.14'), der.set(der.sequence(alternativeName(name))));
  const content = der.sequence(der.smallInteger(0), der.sequence(), publicKeyInfo(key), der.tagged(0xa0, extensions));
  return signed(content, key);
}

/** Reads certificates of which the server's is the first. Throws `invalid-argument`. */
export function readChain(pem: string): ServerChain {
  const certificates = readCertificates(pem);
  const leaf = certificates[0]!;
  return {
    ChainPEM: joinPEM(...certificates.map(String)),
    NotBefore: new Date(leaf.validFrom).toISOString(),
    NotAfter: new Date(leaf.validTo).toISOString(),
    names: namesOf(leaf),
    leaf,
  };
}

/** At least one. Throws `invalid-argument`. */
export function readCertificates(pem: string): X509Certificate[] {
  let certificates: X509Certificate[];
  try {
    certificates = parseCertificates(pem);
    // OpenSSL reads the times and the key only when they are used.
    const isWhole = (one: X509Certificate) =>
      one.publicKey && !Number.isNaN(Date.parse(one.validFrom) + Date.parse(one.validTo));
    if (!certificates.every(isWhole)) throw new RangeError();
  } catch {
    throw new ShoalError('invalid-argument', 'one of its certificates is damaged');
  }
  if (certificates.length < pem.split('-----BEGIN CERTIFICATE-----').length - 1)
    throw new ShoalError('invalid-argument', 'one of its certificates is truncated');
  if (certificates.length === 0)
    throw new ShoalError('invalid-argument', 'it has no certificate in PEM ("BEGIN CERTIFICATE")');
  return certificates;
}

/** False also for what is no key. */
export function isKeyOf(keyPEM: string, certificate: X509Certificate): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey(keyPEM));
  } catch {
    return false;
  }
}

/** The time at which two thirds of a certificate's life have passed. */
export function twoThirdsOf({ NotBefore, NotAfter }: Pick<ServerChain, 'NotBefore' | 'NotAfter'>): string {
  return new Date(Math.round((Date.parse(NotBefore) + 2 * Date.parse(NotAfter)) / 3)).toISOString();
}

/** The wildcard that stands for a host name; undefined for addresses, wildcards, and names of one or two labels: clients refuse `*.lan`. */
export function wildcardOver(name: string): string | undefined {
  const dot = name.indexOf('.');
  return dot === name.lastIndexOf('.') || name.startsWith('*') || isIP(name) !== 0 ? undefined : `*${name.slice(dot)}`;
}

/** Whether clients accept the certificate for a name. They ignore the subject's common name. */
export function isValidFor({ names, leaf }: ServerChain, name: string): boolean {
  if (isIP(name) !== 0) return leaf.checkIP(name) !== undefined;
  return names.includes(name) || names.includes(wildcardOver(name) ?? name);
}

/** Node writes a name with unusual characters in quotes, and its commas as escapes. */
function namesOf(certificate: X509Certificate): string[] {
  return alternativeNamesOf(certificate)
    .split(', ')
    .flatMap((entry) => /^(?:DNS|IP Address):([^"]+)$/.exec(entry)?.[1]?.toLowerCase() ?? []);
}

/** '' if the extension is damaged, for which Node.js throws. */
function alternativeNamesOf(certificate: X509Certificate): string {
  try {
    return certificate.subjectAltName ?? '';
  } catch {
    return '';
  }
}
