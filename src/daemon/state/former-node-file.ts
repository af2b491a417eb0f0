import { readFile } from 'node:fs/promises';
import type { FormerNode } from '../../model/types.js';
import { signDeparture } from '../../security/join/former-node.js';
import { parseJoinToken, rootDigest } from '../../security/join/tokens.js';
import { writeFileAtomically } from '../../security/storage/atomic-file.js';
import { NodeKeyStore } from './node-key-store.js';
import type { StateDirectory } from './state-directory.js';

/** Keeps the proof of which node this machine was, before its keys are deleted. Throws when they cannot be read, or the disk refuses. */
export async function saveFormerNode(directory: StateDirectory, unlockKey?: string): Promise<void> {
  const { material: keyPair } = await NodeKeyStore.open(directory.certificates, unlockKey);
  const content = { rootDigest: rootDigest(keyPair.rootPEM), ...signDeparture(keyPair) };
  await writeFileAtomically(directory.formerNodeFile, `${JSON.stringify(content, null, 2)}\n`, 0o600);
}

/** That proof, if it is for the cluster of the token: no other may see it. */
export async function loadFormerNode(directory: StateDirectory, token: string): Promise<FormerNode | null> {
  try {
    const saved = JSON.parse(await readFile(directory.formerNodeFile, 'utf8'));
    if (saved.rootDigest !== parseJoinToken(token).rootDigest) return null;
    return { CertificatePEM: String(saved.CertificatePEM), Signature: String(saved.Signature) };
  } catch {
    return null; // the machine joins as a new one
  }
}
