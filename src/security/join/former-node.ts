import { sign, verify } from 'node:crypto';
import type { FormerNode } from '../../model/types.js';
import { findIssuer, parseCertificates } from '../certificates/chain.js';
import { type ValidityPeriod, validityOf } from '../certificates/validity.js';
import { type NodeKeyPair, subjectOf } from '../credentials.js';
import { identityFrom } from '../identity.js';

// How a machine that joins again proves which node it was. Its host name and address cannot: it chooses them itself. So a node that leaves signs a
// statement with its key before it deletes that. The statement admits nobody, and opens no connection.

const statement = Buffer.from('shoal: this node has left its cluster');

export function signDeparture({ keyPEM, certificatePEM }: NodeKeyPair): FormerNode {
  return { CertificatePEM: certificatePEM, Signature: sign('sha256', statement, keyPEM).toString('base64') };
}

/** The node that signed, and the period of its certificate; undefined unless one of the roots issued that. */
export function verifyDeparture(
  { CertificatePEM, Signature }: FormerNode,
  rootsPEM: string,
): { nodeID: string; validity: ValidityPeriod } | undefined {
  try {
    const chain = parseCertificates(CertificatePEM);
    const [leaf] = chain;
    if (leaf === undefined || leaf.ca || findIssuer(chain, parseCertificates(rootsPEM)) === undefined) return undefined;
    if (!verify('sha256', statement, leaf.publicKey, Buffer.from(Signature, 'base64'))) return undefined;
    return { nodeID: identityFrom(subjectOf(leaf)).nodeID, validity: validityOf(leaf) };
  } catch {
    return undefined; // no certificate, or not a node's
  }
}
