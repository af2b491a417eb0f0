// The certificate authority. In: signing requests. Out: certificates that contain the identity a manager has determined.

import 'reflect-metadata';
import { createPublicKey, randomBytes, type webcrypto, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import * as x509 from '@peculiar/x509';
import { messageOf, ShoalError } from '../../model/errors.js';
import { certificateRole, type Identity, indexAltName } from '../identity.js';
import { parseCertificates, publicKeyOf } from './chain.js';
import { defaultAlgorithm, exportKey, generateKeyPair, signingKey } from './keys.js';

const requestLength_max = 8192; // ours have 400; limits the time spent on parsing DER
const rootValidity_ms = 20 * 365 * 24 * 3600 * 1000; // as Docker: 20 years
/** Certificates are backdated, so that nodes whose clocks are up to an hour behind accept them (as in Docker). */
export const backdate_ms = 3600 * 1000;

/** A root certificate and its private key, PEM. */
export interface Authority {
  certificatePEM: string;
  keyPEM: string;
}

function newSerial(): string {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0]! & 0x7f) | 0x40; // a positive integer of fixed length, as DER requires
  return bytes.toString('hex');
}

/**
 * Creates a self-signed root for a cluster: ECDSA P-256. It may sign node certificates and cross-sign its successor. `now_ms` is wall time.
 */
export async function createAuthority(now_ms: number): Promise<Authority> {
  const keys = await generateKeyPair();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: newSerial(),
    name: [{ CN: ['swarm-ca'] }],
    notBefore: new Date(now_ms - backdate_ms),
    notAfter: new Date(now_ms + rootValidity_ms),
    signingAlgorithm: defaultAlgorithm,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 1, true), // one intermediate: the cross-signed certificate of the next root
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificatePEM: certificate.toString('pem'), keyPEM: await exportKey(keys.privateKey) };
}

export interface SigningRequest {
  requestPEM: string;
  /** Never leaves the node. */
  keyPEM: string;
}

/** Creates a key and a signing request. The request contains no identity: the authority determines it. */
export async function createSigningRequest(): Promise<SigningRequest> {
  const keys = await generateKeyPair();
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: [{ CN: ['swarm-node'] }],
    keys,
    signingAlgorithm: defaultAlgorithm,
  });
  return { requestPEM: request.toString('pem'), keyPEM: await exportKey(keys.privateKey) };
}

/** A signing request that is signed by its own key. */
export interface VerifiedRequest {
  requestPEM: string;
  publicKey: x509.PublicKey;
}

/** Throws `invalid-argument` if the request is invalid or not signed by its own key. */
export async function verifyRequest(requestPEM: string): Promise<VerifiedRequest> {
  try {
    if (requestPEM.length > requestLength_max) throw new Error(`it is longer than ${requestLength_max} characters`);
    const request = new x509.Pkcs10CertificateRequest(requestPEM);
    const key = request.publicKey.algorithm as { name: string; namedCurve?: string };
    if (key.name !== 'ECDSA' || key.namedCurve !== 'P-256') throw new Error('its key is not ECDSA P-256');
    if (!(await request.verify())) throw new Error('it is not signed by its own key');
    return { requestPEM, publicKey: request.publicKey };
  } catch (error) {
    const reason = messageOf(error);
    throw new ShoalError('invalid-argument', `SigningRequestPEM: invalid signing request: ${reason}`);
  }
}

interface CertificateContent {
  subject: x509.X509CertificateCreateParamsName;
  publicKey: x509.PublicKey | webcrypto.CryptoKey;
  /** Besides the identifiers of both keys. */
  extensions: x509.Extension[];
}

/** What signing needs of a root. Reading it costs more than the signature. */
async function readIssuer({ certificatePEM, keyPEM }: Authority) {
  const root = new x509.X509Certificate(certificatePEM);
  const keyIdentifier = await x509.AuthorityKeyIdentifierExtension.create(root.publicKey);
  return {
    certificatePEM,
    keyPEM,
    name: root.subjectName,
    end_ms: root.notAfter.getTime(),
    keyIdentifier,
    ...(await signingKey(keyPEM)),
  };
}

let lastIssuer: Awaited<ReturnType<typeof readIssuer>> | undefined;

/** The certificate expires at `end_ms`, and no later than the root. PEM. */
async function sign(authority: Authority, content: CertificateContent, now_ms: number, end_ms: number) {
  const isLast = lastIssuer?.certificatePEM === authority.certificatePEM && lastIssuer.keyPEM === authority.keyPEM;
  const issuer = isLast ? lastIssuer! : await readIssuer(authority);
  lastIssuer = issuer;
  const certificate = await x509.X509CertificateGenerator.create({
    ...content,
    serialNumber: newSerial(),
    issuer: issuer.name,
    notBefore: new Date(now_ms - backdate_ms),
    notAfter: new Date(Math.min(end_ms, issuer.end_ms)),
    signingAlgorithm: issuer.algorithm,
    signingKey: issuer.key,
    extensions: [
      ...content.extensions,
      issuer.keyIdentifier,
      await x509.SubjectKeyIdentifierExtension.create(content.publicKey),
    ],
  });
  return certificate.toString('pem');
}

let nodeExtensions: x509.Extension[] | undefined;

/** Signs a node's request. Only the key is taken from the request, all else from `identity`. The certificate expires no later than the root. */
export async function signNodeCertificate(
  authority: Authority,
  { publicKey }: VerifiedRequest,
  identity: Identity,
  validity: { now_ms: number; expiry_ms: number },
): Promise<string> {
  const subject: x509.JsonName = [
    { O: [identity.clusterID] },
    { OU: [certificateRole(identity.role)] },
    { CN: [identity.nodeID] },
  ];
  nodeExtensions ??= [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
  ];
  const extensions = [
    ...nodeExtensions,
    new x509.SubjectAlternativeNameExtension([
      { type: 'dns', value: certificateRole(identity.role) },
      { type: 'dns', value: identity.nodeID },
      { type: 'dns', value: indexAltName(identity.validAtIndex) },
    ]),
  ];
  return sign(authority, { subject, publicKey, extensions }, validity.now_ms, validity.now_ms + validity.expiry_ms);
}

/**
 * Creates a key and a certificate for a server that is none of the cluster's nodes to other nodes: it names no role, and is no client's. `hosts`: names
 * and IP addresses. PEM.
 */
export async function createServerCertificate(
  authority: Authority,
  hosts: readonly string[],
  validity: { now_ms: number; expiry_ms: number },
): Promise<{ certificatePEM: string; keyPEM: string }> {
  const { publicKey, privateKey } = await generateKeyPair();
  const extensions = [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
    new x509.SubjectAlternativeNameExtension(hosts.flatMap(alternativeName)),
  ];
  const content = { subject: [{ CN: [hosts[0] ?? ''] }], publicKey, extensions };
  const certificatePEM = await sign(authority, content, validity.now_ms, validity.now_ms + validity.expiry_ms);
  return { certificatePEM, keyPEM: await exportKey(privateKey) };
}

/** As clients compare it: an address without its zone, and a name in ASCII. None if the name has no such form. */
function alternativeName(host: string): x509.JsonGeneralName[] {
  if (isIP(host) !== 0) return [{ type: 'ip', value: host.split('%', 1)[0]! }];
  const value = /\P{ASCII}/u.test(host) ? domainToASCII(host) : host;
  return value === '' ? [] : [{ type: 'dns', value }];
}

/**
 * Cross-signs a new root with the old one, so that nodes which trust only the old root accept certificates of the new one. Expires with the
 * first of the two.
 */
export async function crossSign(old: Authority, newRootPEM: string, now_ms: number): Promise<string> {
  const { subjectName: subject, publicKey, notAfter } = new x509.X509Certificate(newRootPEM);
  const extensions = [
    new x509.BasicConstraintsExtension(true, 0, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
  ];
  return sign(old, { subject, publicKey, extensions }, now_ms, notAfter.getTime());
}

/** Throws `invalid-argument` unless the user's root is exactly one valid, self-signed CA certificate, and `keyPEM` its key or ''. */
export async function validateRootCertificate({ certificatePEM, keyPEM }: Authority, now_ms: number): Promise<void> {
  const refused = (what: string) => new ShoalError('invalid-argument', `CAConfig.SigningCACert: ${what}`);
  let found: X509Certificate[];
  try {
    found = parseCertificates(certificatePEM);
  } catch {
    throw refused('not a certificate in PEM');
  }
  const [root] = found;
  if (root === undefined || found.length !== 1)
    throw refused(`must be one certificate in PEM; ${found.length} were found`);
  if (!root.ca) throw refused('it is not a CA certificate');
  if (new x509.X509Certificate(certificatePEM).getExtension(x509.BasicConstraintsExtension)?.pathLength === 0) {
    throw refused('its path length is 0: it could not cross-sign the next root');
  }
  if (!root.verify(root.publicKey)) throw refused('it is not self-signed: intermediate CAs are not supported');
  if (Date.parse(root.validFrom) > now_ms || Date.parse(root.validTo) <= now_ms)
    throw refused('it has expired or is not valid yet');
  if (keyPEM === '') return;
  await signingKey(keyPEM);
  const key = createPublicKey(keyPEM).export({ format: 'der', type: 'spki' }).toString('base64');
  if (key !== publicKeyOf(root))
    throw new ShoalError('invalid-argument', 'CAConfig.SigningCAKey: it is not the key of SigningCACert');
}
