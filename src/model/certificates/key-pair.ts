// Reads a user's own certificate, as authorities deliver it and as editors and shells leave it.
import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { messageOf, ShoalError } from '../errors.js';
import { readCertificates, readChain, type ServerChain } from './pem.js';
import { joinPEM } from './pem-blocks.js';

export interface KeyPair extends ServerChain {
  KeyPEM: string;
}

/** Bounds the signatures that are checked to put them in order. */
const certificates_max = 16;
/** Browsers refuse shorter keys. */
const rsa_bits_min = 2048;

const refused = (why: string) => new ShoalError('invalid-argument', why);

const keyPairs = new WeakMap<Uint8Array, KeyPair | string>();

/** As `readKeyPair`, for bytes that never change and are read often. Returns the reason instead of throwing. */
export function keyPairIn(bytes: Uint8Array): KeyPair | string {
  try {
    if (!keyPairs.has(bytes)) keyPairs.set(bytes, readKeyPair(bytes));
  } catch (error) {
    keyPairs.set(bytes, messageOf(error));
  }
  return keyPairs.get(bytes)!;
}

/** Reads one key and its certificates, in any order. Throws `invalid-argument` with a reason that quotes nothing of the key. */
export function readKeyPair(bytes: Uint8Array): KeyPair {
  const pem = textOf(bytes);
  if (!pem.includes('-----BEGIN '))
    throw refused('it is not PEM; convert a .pfx or .p12 file with "openssl pkcs12 -nodes -in FILE"');
  const key = readKey(pem);
  const certificates = readCertificates(pem);
  if (certificates.length > certificates_max)
    throw refused(`it has ${certificates.length} certificates; a chain may have at most ${certificates_max}`);
  // A renewed certificate may have the key of the one before it.
  const [leaf] = certificates
    .filter((one) => one.checkPrivateKey(key))
    .sort((one, other) => Date.parse(other.validTo) - Date.parse(one.validTo));
  if (leaf === undefined) throw refused('its key does not belong to any of its certificates');
  const chain = readChain(joinPEM(...chainFrom(leaf, certificates).map(String)));
  const KeyPEM = key.export({ format: 'pem', type: 'pkcs8' }).toString();
  try {
    createSecureContext({ cert: chain.ChainPEM, key: KeyPEM });
  } catch (error) {
    throw refused(`TLS cannot use it: ${messageOf(error)}`);
  }
  return { ...chain, KeyPEM };
}

/** PEM is ASCII. Leaving out all else reads files that were joined, whatever the encoding of each. */
function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(/[^\n\r -~]/g, '')
    .split(/[\r\n]+/)
    .map((line) => line.trim())
    .join('\n');
}

function readKey(pem: string): KeyObject {
  if (/-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: 4,ENCRYPTED/.test(pem))
    throw refused('its key is encrypted; "openssl pkey -in FILE" prints it without the passphrase');
  const blocks = new Set(pem.match(/-----BEGIN (?:RSA |EC )?PRIVATE KEY-----[^-]*(?:-----END [A-Z ]{1,20}-----)?/g));
  if (blocks.size === 0) throw refused('it has no private key; put the key and the certificates into one file');
  if (blocks.size > 1) throw refused(`it has ${blocks.size} private keys, and must have one`);
  let key: KeyObject;
  try {
    key = createPrivateKey([...blocks][0]!);
  } catch {
    throw refused('its key is damaged');
  }
  const { modulusLength = rsa_bits_min } = key.asymmetricKeyDetails ?? {};
  if (modulusLength < rsa_bits_min)
    throw refused(`its key has ${modulusLength} bits, but browsers require at least ${rsa_bits_min}`);
  return key;
}

/** Each is followed by those that have signed it: a cross-signed authority has several. Certificates that have no part in it are left out. */
function chainFrom(leaf: X509Certificate, certificates: readonly X509Certificate[]): X509Certificate[] {
  const chain = [leaf];
  for (const last of chain) {
    for (const one of certificates) {
      const isNew = !chain.some(({ raw }) => raw.equals(one.raw));
      if (isNew && one.ca && last.checkIssued(one) && last.verify(one.publicKey)) chain.push(one);
    }
  }
  return chain;
}
