import { randomBytes } from 'node:crypto';
import { appendFile, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, ShoalError } from '../../model/errors.js';
import { type NodeKeyPair, verifyKeyPair } from '../credentials.js';
import { lostFileAdvice, writeFileAtomically } from './atomic-file.js';
import { type DataKey, KeyRing, keyBytes } from './key-ring.js';
import { parseUnlockKey } from './unlock-key.js';

const nodeFile = 'swarm-node.pem'; // keys and certificate in one file, so that they are replaced together
const rootFile = 'swarm-root-ca.crt';
/** Holds disk space for the next save. Managers renew only a worker's latest certificate once it has expired, so that one must not be lost. */
const reserveFile = 'reserve';
const reserve_bytes = 64 * 1024;
const labels = { key: 'PRIVATE KEY', data: 'SHOAL DATA KEYS', sealed: 'SHOAL SEALED KEYS' };
const sealedPlace = 'node keys';

/** The keys that a node stores: its key pair, and the keys of its encrypted data. */
export interface NodeKeyFile {
  keyPair: NodeKeyPair;
  /** Keys of the Raft log on this disk, oldest first. Workers have none. */
  dataKeys: readonly DataKey[];
  /** Version of the cluster object at which autolock was last turned on or off. */
  lockedAsOf: number;
}

interface EncryptedContent {
  keyPEM: string;
  lockedAsOf: number;
  dataKeys: { id: number; key: string }[];
}

function block(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}

function blockIn(text: string, label: string): Buffer | undefined {
  const found = new RegExp(`-----BEGIN ${label}-----\\n([A-Za-z0-9+/=\\n]*)-----END ${label}-----`).exec(text);
  return found === null ? undefined : Buffer.from(found[1]!, 'base64');
}

const keyRingFor = (unlockKey: string) => new KeyRing([{ id: 1, key: parseUnlockKey(unlockKey) }]);

/** Writes the files atomically, with mode 0600. `unlockKey` encrypts all keys in them. */
export async function saveNodeKeyFile(directory: string, content: NodeKeyFile, unlockKey = ''): Promise<void> {
  const { keyPair, lockedAsOf } = content;
  const dataKeys = content.dataKeys.map(({ id, key }) => ({ id, key: key.toString('base64') }));
  const kept: EncryptedContent = { keyPEM: keyPair.keyPEM.trim(), lockedAsOf, dataKeys };
  const keys =
    unlockKey === ''
      ? `${kept.keyPEM}\n${block(labels.data, Buffer.from(JSON.stringify({ lockedAsOf, dataKeys })))}`
      : block(labels.sealed, keyRingFor(unlockKey).seal(Buffer.from(JSON.stringify(kept)), sealedPlace));
  await rm(join(directory, reserveFile), { force: true }).catch(() => {}); // the writes name what is wrong
  try {
    await writeFileAtomically(join(directory, rootFile), keyPair.rootPEM, 0o644);
    await writeFileAtomically(join(directory, nodeFile), `${keys}${keyPair.certificatePEM.trim()}\n`, 0o600);
  } finally {
    await holdKeyReserve(directory);
  }
}

/** Takes as much as fits. Never rejects. */
export async function holdKeyReserve(directory: string): Promise<void> {
  const path = join(directory, reserveFile);
  const { size } = await stat(path).catch(() => ({ size: 0 }));
  if (size < reserve_bytes)
    await appendFile(path, randomBytes(reserve_bytes - size), { mode: 0o600, flush: true }).catch(() => {});
}

function decryptContent(sealed: Buffer, unlockKey: string): EncryptedContent {
  if (unlockKey === '') {
    throw new ShoalError(
      'locked',
      'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.',
    );
  }
  const ring = keyRingFor(unlockKey);
  try {
    return JSON.parse(ring.open(sealed, sealedPlace).toString());
  } catch {
    throw new ShoalError('invalid-argument', 'swarm could not be unlocked: invalid key provided');
  }
}

/** The parser's message is dropped, because it quotes the content. */
function plaintextKeysIn(text: string): Partial<EncryptedContent> {
  const found = blockIn(text, labels.data);
  if (found === undefined) return {};
  try {
    const { lockedAsOf, dataKeys } = JSON.parse(found.toString());
    return { lockedAsOf, dataKeys };
  } catch {
    throw new Error('its data keys cannot be read');
  }
}

function keysIn(text: string, unlockKey: string): EncryptedContent {
  const sealed = blockIn(text, labels.sealed);
  if (sealed !== undefined) return decryptContent(sealed, unlockKey);
  const key = blockIn(text, labels.key);
  if (key === undefined) throw new Error('it contains no private key');
  return { keyPEM: block(labels.key, key), lockedAsOf: 0, dataKeys: [], ...plaintextKeysIn(text) };
}

function dataKeysOf({ dataKeys }: EncryptedContent): DataKey[] {
  return dataKeys.map(({ id, key }) => {
    const bytes = Buffer.from(key, 'base64');
    if (!Number.isSafeInteger(id) || bytes.length !== keyBytes) throw new Error('it contains an invalid data key');
    return { id, key: bytes };
  });
}

/**
 * Reads the files of `saveNodeKeyFile`. Throws `locked` if the keys are encrypted and `unlockKey` is missing, `invalid-argument` if it is
 * wrong. Naming the file, it throws `failed-precondition` if it is damaged and `internal` if it cannot be read.
 */
export async function loadNodeKeyFile(directory: string, unlockKey = ''): Promise<NodeKeyFile> {
  const paths = { node: join(directory, nodeFile), root: join(directory, rootFile) };
  const read = async (path: string) => {
    try {
      return await readFile(path, 'utf8');
    } catch (error) {
      throw new ShoalError('internal', `${path}: cannot be read: ${messageOf(error)}. ${lostFileAdvice}`, {
        cause: error,
      });
    }
  };
  const [node, rootPEM] = [await read(paths.node), await read(paths.root)];
  try {
    const kept = keysIn(node, unlockKey);
    const certificatePEM = node.slice(node.indexOf('-----BEGIN CERTIFICATE-----'));
    const keyPair = { keyPEM: kept.keyPEM, certificatePEM, rootPEM };
    verifyKeyPair(keyPair);
    return { keyPair, lockedAsOf: kept.lockedAsOf, dataKeys: dataKeysOf(kept) };
  } catch (error) {
    if (error instanceof ShoalError && (error.code === 'locked' || error.code === 'invalid-argument')) throw error;
    const what = `${paths.node} (with ${paths.root}): damaged: ${messageOf(error)}. ${lostFileAdvice}`;
    throw new ShoalError('failed-precondition', what, { cause: error });
  }
}

/** The cluster's root certificates, which need no unlock key. */
export function loadRootFile(directory: string): Promise<string> {
  return readFile(join(directory, rootFile), 'utf8');
}
