import { SerialQueue } from '../../model/async/serial-queue.js';
import type { NodeKeyPair } from '../../security/credentials.js';
import { syncDirectory } from '../../security/storage/atomic-file.js';
import { KeyRing, newDataKey } from '../../security/storage/key-ring.js';
import { loadNodeKeyFile, type NodeKeyFile, saveNodeKeyFile } from '../../security/storage/node-key-file.js';

/** The node's keys, in memory and in its key file. A change is on disk before it is used; changes are made one at a time. */
export class NodeKeyStore {
  #content: NodeKeyFile;
  #unlockKey: string;
  #ring: KeyRing | undefined;
  readonly #changes = new SerialQueue();

  private constructor(
    private readonly directory: string,
    content: NodeKeyFile,
    unlockKey: string,
  ) {
    this.#content = content;
    this.#unlockKey = unlockKey;
  }

  /** Throws `locked` when the keys are encrypted and no unlock key is given; and as loadNodeKeyFile does. */
  static async open(directory: string, unlockKey = ''): Promise<NodeKeyStore> {
    return new NodeKeyStore(directory, await loadNodeKeyFile(directory, unlockKey), unlockKey);
  }

  /** Creates a new node's key file; resolves once it is on disk. */
  static async create(directory: string, keyPair: NodeKeyPair): Promise<void> {
    await saveNodeKeyFile(directory, { keyPair, dataKeys: [], lockedAsOf: 0 });
  }

  get material(): NodeKeyPair {
    return this.#content.keyPair;
  }

  /** The key that the key file is encrypted with; '' when it is not encrypted. */
  get unlockKey(): string {
    return this.#unlockKey;
  }

  /** Calls `make` once earlier changes are done, so that it sees their result; resolves once the file has the change. */
  #change(make: () => { content: Partial<NodeKeyFile>; unlockKey?: string } | undefined): Promise<void> {
    return this.#changes.run(async () => {
      const { content, unlockKey = this.#unlockKey } = make() ?? {};
      if (content === undefined) return;
      const next = { ...this.#content, ...content };
      await saveNodeKeyFile(this.directory, next, unlockKey);
      this.#content = next;
      this.#unlockKey = unlockKey;
    });
  }

  saveKeyPair(keyPair: NodeKeyPair): Promise<void> {
    return this.#change(() => ({ content: { keyPair } }));
  }

  /** The data keys that encrypt this manager's Raft log. Creates the first one if there is none. */
  async sealer(): Promise<KeyRing> {
    await this.#change(() =>
      this.#content.dataKeys.length === 0 ? { content: { dataKeys: [newDataKey([])] } } : undefined,
    );
    await syncDirectory(this.directory); // an earlier process may have been killed right after it replaced the file
    this.#ring ??= new KeyRing(this.#content.dataKeys);
    return this.#ring;
  }

  /** Drops data keys that no record uses. Call it right after the whole log was read: only then is it known which are used. */
  async dropUnusedKeys(): Promise<void> {
    const ring = this.#ring;
    if (ring === undefined || ring.usedKeys.length === ring.keys.length) return;
    await this.#change(() => ({ content: { dataKeys: ring.usedKeys } }));
    ring.setKeys(this.#content.dataKeys);
  }

  /**
   * Encrypts the key file with the cluster's unlock key, or with none ('') where autolock is off. `asOf`: the version of the cluster object that says
   * so; one that is not newer than the last applied is ignored. New log records get a new data key: the old data key was protected by the old
   * unlock key. Returns whether anything changed.
   */
  async setUnlockKey(unlockKey: string, asOf: number): Promise<boolean> {
    let hasChanged = false;
    await this.#change(() => {
      const { dataKeys, lockedAsOf } = this.#content;
      hasChanged = unlockKey !== this.#unlockKey && asOf > lockedAsOf;
      if (!hasChanged) return undefined;
      return { content: { dataKeys: [...dataKeys, newDataKey(dataKeys)], lockedAsOf: asOf }, unlockKey };
    });
    if (hasChanged) this.#ring?.setKeys(this.#content.dataKeys);
    return hasChanged;
  }

  /** For a node that is no longer a manager: removes the data keys and the unlock key, so that it starts without being unlocked. */
  async resetForWorker(): Promise<void> {
    this.#ring = undefined;
    await this.#change(() => ({ content: { dataKeys: [], lockedAsOf: 0 }, unlockKey: '' }));
  }
}
