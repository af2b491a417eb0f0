import { createHash } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { parseDotenv } from '../../../compose/dotenv.js';
import { messageOf } from '../../../model/errors.js';
import { decodeLossy, decodeText, fileErrorMessage } from '../../../model/text-files.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import type { DeployJob } from '../protocol.js';
import { DecryptedValues } from './decrypted-values.js';
import { decryptSops, isEncryptedBySops } from './sops.js';

const lfsPointer = Buffer.from('version https://git-lfs.github.com/spec/');

/** With the `code` that `fileErrorMessage` prints. */
function fileError(path: string, code: string): Error {
  return Object.assign(new Error(fileErrorMessage(path, { code })), { code });
}

/** All that a deployment reads of a checkout. Decrypted contents stay in memory, so no build context or upload can contain them. */
export class RepositoryFiles {
  readonly decrypted = new DecryptedValues();
  readonly decryptedPaths = new Set<string>();
  /** The `.env` files to which the stack's variables are added, also where the repository lacks them. */
  readonly envFiles = new Set<string>();
  /** The decrypted variables to which the stack's own give another value. */
  readonly overridden = new Set<string>();
  /** Whether a file that was read has a `$`, names an env file, or is encrypted. */
  mayUseVariables = false;

  constructor(
    readonly root: string,
    private readonly job: Pick<DeployJob, 'stack' | 'Variables' | 'AgeIdentity' | 'AgeRecipient'>,
  ) {
    this.decrypted.addPlainText(job.stack);
  }

  /** Throws if the path, or a symbolic link in it, leads outside the repository. The path need not exist. */
  requireInside(path: string): void {
    let existing = path;
    while (!existsSync(existing)) existing = dirname(existing);
    if (!isPathWithin(realpathSync(existing), this.root)) throw fileError(path, 'is outside the repository');
  }

  async read(path: string): Promise<Buffer> {
    const { Variables } = this.job;
    if (Variables === '' || !this.envFiles.has(path)) return this.#readDecrypted(path);
    const hasFile = statSync(path, { throwIfNoEntry: false })?.isFile();
    if (!hasFile) return Buffer.from(Variables);
    const content = await this.#readDecrypted(path);
    const stored = variablesIn(Buffer.from(Variables));
    for (const [name, value] of this.decryptedPaths.has(path) ? variablesIn(content) : [])
      if ((stored.get(name) ?? value) !== value) this.overridden.add(name);
    return Buffer.from(`${decodeText(content, path)}\n${Variables}`);
  }

  async #readDecrypted(path: string): Promise<Buffer> {
    this.requireInside(path);
    const stored = readStored(path);
    this.mayUseVariables ||= stored.includes('$') || stored.includes('env_file') || isEncryptedBySops(stored);
    this.decrypted.addPlainText(stored.toString());
    if (!isEncryptedBySops(stored)) return stored;
    const key = { identity: this.job.AgeIdentity, recipient: this.job.AgeRecipient };
    const { content, secrets } = await decryptSops(stored, path, key).catch((error) => {
      throw fileError(path, messageOf(error));
    });
    this.decrypted.add(secrets, variablesIn(content));
    this.decryptedPaths.add(path);
    return content;
  }

  /** Of a file or directory, without times. `names`: only these paths below it. */
  digestOf(path: string, names?: readonly string[]): string {
    this.requireInside(path);
    if (!existsSync(path)) return '';
    const [top, hash] = [realpathSync(path), createHash('sha256')];
    for (const one of names?.map((name) => join(top, name)) ?? pathsBelow(top)) {
      const stats = lstatSync(one);
      const content = stats.isFile() ? readStored(one) : stats.isSymbolicLink() ? readlinkSync(one) : '';
      hash.update(JSON.stringify([relative(top, one), stats.mode, content.length])).update(content);
    }
    return hash.digest('hex');
  }
}

/** As Compose reads them, if it is an env file. For SOPS, quotes are part of a value. */
function variablesIn(content: Buffer): Map<string, string> {
  try {
    return parseDotenv(decodeLossy(content), '', {}, () => {});
  } catch {
    return new Map();
  }
}

/** With the path itself. Symbolic links are not followed. */
function pathsBelow(path: string): string[] {
  const names = lstatSync(path).isDirectory() ? readdirSync(path).sort() : [];
  return [path, ...names.flatMap((name) => pathsBelow(join(path, name)))];
}

function readStored(path: string): Buffer {
  const content = readFileSync(path);
  if (!content.subarray(0, lfsPointer.length).equals(lfsPointer)) return content;
  throw fileError(
    path,
    'is stored in Git LFS, which is not supported; commit the file itself, or download it in the build',
  );
}
