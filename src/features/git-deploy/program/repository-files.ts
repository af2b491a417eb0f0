import { createHash } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { parseDotenv } from '../../../compose/dotenv.js';
import { maskKnown } from '../../../model/access/mask-output.js';
import { cover } from '../../../model/access/secret-forms.js';
import { messageOf } from '../../../model/errors.js';
import { decodeLossy, fileErrorMessage } from '../../../model/text-files.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import type { DeployJob } from '../protocol.js';
import { appendVariables, splitEnvFiles } from '../stored-env-files.js';
import type { Replacer } from './sops/cipher.js';
import { decryptSops, isEncryptedBySops } from './sops/sops.js';

const lfsPointer = Buffer.from('version https://git-lfs.github.com/spec/');
/** A run's log has shorter texts, such as `true` or the stack's name, by chance. Covering them there would reveal them. */
const quotedLength_min = 6;

export const standInPrefix = 'SOPS_ENCRYPTED_';

/** With the `code` that `fileErrorMessage` prints. */
function fileError(path: string, code: string): Error {
  return Object.assign(new Error(fileErrorMessage(path, { code })), { code });
}

const isFile = (path: string) => existsSync(path) && statSync(path).isFile();

/** All that a deployment reads of a checkout. Decrypted contents stay in memory, so no build context or upload can contain them. */
export class RepositoryFiles {
  readonly #decrypted = new Set<string>();
  /** The decrypted values that the log is known to get. */
  readonly logged: string[] = [];
  readonly decryptedPaths = new Set<string>();
  /** The project's `.env` files, also where the repository lacks them. */
  readonly envFiles = new Set<string>();
  /** The texts of the stack's own env files, by their paths in the checkout. */
  readonly #stored = new Map<string, string>();
  /** Whether the project has read a stored file by a name other than `.env`. */
  namesStoredFile = false;
  #addsAllToEnvFiles = true;
  /** The decrypted variables to which the stack's own give another value. */
  readonly overridden = new Set<string>();
  /** Whether a file that was read has a `$`, names an env file, or is encrypted. */
  mayUseVariables = false;

  constructor(
    readonly root: string,
    private readonly job: Pick<DeployJob, 'Variables' | 'AgeIdentity' | 'AgeRecipient' | 'settings'>,
  ) {
    const { Directory } = job.settings;
    for (const { name, text } of splitEnvFiles(job.Variables)) {
      const named = join(root, name.startsWith(`${Directory}/`) ? '' : Directory, name);
      const path = isPathWithin(named, root) ? named : join(root, Directory, basename(name));
      this.#stored.set(path, this.#stored.has(path) ? `${this.#stored.get(path)}\n${text}` : text);
    }
  }

  /** From now on, each stored file is only at its own path. Returns the files that then give the Compose file its variables, the last one winning. */
  separateStoredFiles(): string[] {
    this.#addsAllToEnvFiles = false;
    const committed = [...this.envFiles].reverse().filter((path) => isFile(path) && !this.#stored.has(path));
    return [...committed, ...this.#stored.keys()];
  }

  /** Whether the repository or the stack has it. */
  has(path: string): boolean {
    return existsSync(path) || this.#variablesAt(path) !== undefined;
  }

  /** Covers decrypted values in a text of the run's log. */
  mask(text: string): string {
    const known = [...this.#decrypted].filter((value) => value.length >= quotedLength_min);
    const wordOf = (value: string) => new RegExp(`(?<![a-z\\d])${RegExp.escape(value)}(?![a-z\\d])`, 'gi');
    return this.logged.reduce(
      (rest, value) => rest.replace(wordOf(value), cover),
      maskKnown(text, [...known, ...this.logged]),
    );
  }

  /** Throws if the path, or a symbolic link in it, leads outside the repository. The path need not exist. */
  requireInside(path: string): void {
    let existing = path;
    while (!existsSync(existing)) existing = dirname(existing);
    if (!isPathWithin(realpathSync(existing), this.root)) throw fileError(path, 'is outside the repository');
  }

  /** `replace`: gives what the content has in place of each decrypted value. */
  async read(path: string, replace?: Replacer): Promise<Buffer> {
    const variables = this.#variablesAt(path);
    if (variables === undefined) return this.#readDecrypted(path, replace);
    this.namesStoredFile ||= !this.envFiles.has(path);
    if (!isFile(path)) return Buffer.from(variables);
    const content = await this.#readDecrypted(path, replace);
    const stored = variablesIn(Buffer.from(variables));
    for (const [name, value] of this.decryptedPaths.has(path) && !replace ? variablesIn(content) : [])
      if ((stored.get(name) ?? value) !== value) this.overridden.add(name);
    return appendVariables(content, path, variables);
  }

  #variablesAt(path: string): string | undefined {
    const getsAll = this.#addsAllToEnvFiles && this.envFiles.has(path) && this.#stored.size > 0;
    return getsAll ? [...this.#stored.values()].join('\n') : this.#stored.get(path);
  }

  async #readDecrypted(path: string, replace: Replacer | undefined): Promise<Buffer> {
    this.requireInside(path);
    const stored = readStored(path);
    this.mayUseVariables ||= stored.includes('$') || stored.includes('env_file') || isEncryptedBySops(stored);
    if (!isEncryptedBySops(stored)) return stored;
    const key = { identity: this.job.AgeIdentity, recipient: this.job.AgeRecipient };
    const { content, secrets } = await decryptSops(stored, path, key, replace).catch((error) => {
      throw fileError(path, messageOf(error));
    });
    for (const value of [...secrets, ...(replace ? [] : variablesIn(content).values())]) this.#decrypted.add(value);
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

/** A text that names a decrypted value, and has nothing of it. The names of variables and labels are no values, although SOPS may encrypt them too. */
export const standInFor: Replacer = (path, value) => {
  const standIn = (name: string) => standInPrefix + name.replace(/\W/g, '_');
  if (path === 'COMPOSE_PROFILES:') return value; // the same services must be loaded, and viewers see which run
  const names = path === 'data:' ? [...variablesIn(Buffer.from(value)).keys()] : []; // a file in the binary format
  if (names.length > 0) return names.map((name) => `${name}=${standIn(name)}\n`).join('');
  const [, name] = (/:(?:environment|labels|args):$/.test(path) && /^([^=]+)=/.exec(value)) || []; // an item of a list
  return name === undefined ? standIn(path.split(':').at(-2)!) : `${name}=${standIn(name)}`;
};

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
