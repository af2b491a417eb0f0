import { createDecipheriv, createHash } from 'node:crypto';
import { isSeq, parseAllDocuments, stringify, visit } from 'yaml';
import { splitPair } from '../../../model/text.js';
import { decodeLossy } from '../../../model/text-files.js';

// Reads the file format of SOPS. The age library decrypts the file's data key; each value is AES-256-GCM with its path as additional data, and a
// SHA-512 of all values protects the whole. Comments are left out of the result.

type Tree = Map<unknown, Tree> | Tree[] | string | number | bigint | boolean | Buffer | null;
type Documents = Map<unknown, Tree>[];

const encryptedValue = /^ENC\[AES256_GCM,data:(.*),iv:(.+),tag:(.+),type:(\w+)\]$/;

export const isEncryptedBySops = (content: Buffer): boolean =>
  content.includes('ENC[AES256_GCM,') &&
  /(?:^sops_mac=|^\s*"?mac"?\s*[:=]\s*|[,{]"mac":)"?ENC\[/m.test(content.toString());

/** What to print in place of a decrypted value. `path`: its keys, each with a colon behind it. */
export type Replacer = (path: string, value: string) => string;

/** What `sops decrypt` prints, and the values that were encrypted. Throws with the end of a sentence about the file. */
export async function decryptSops(
  content: Buffer,
  name: string,
  key: { identity: string; recipient: string },
  replace?: Replacer,
): Promise<{ content: Buffer; secrets: string[] }> {
  const text = decodeLossy(content);
  if (/^\[sops\]/m.test(text)) throw new Error('is an INI file of SOPS; encrypt it with --input-type binary');
  const isDotenv = /^sops_mac=/m.test(text);
  const documents = isDotenv ? [readDotenvTree(text)] : readYAML(text);
  const metadata = documents[0]?.get('sops');
  if (!(metadata instanceof Map)) throw new Error('has no valid metadata of SOPS');
  for (const document of documents) document.delete('sops');
  const cipher = new SopsCipher(
    await decryptDataKey(metadata, name, key),
    String(metadata.get('mac_only_encrypted')) === 'true',
    replace,
  );
  const plain = documents.map((document) => cipher.decryptTree(document, '')) as Documents;
  cipher.verify(String(metadata.get('mac')), String(metadata.get('lastmodified')));
  const printed = isDotenv ? printDotenv(plain[0]!) : printStructured(plain, name, text.trimStart().startsWith('{'));
  return { content: Buffer.from(printed), secrets: cipher.secrets };
}

function readYAML(text: string): Documents {
  return parseAllDocuments(text, { intAsBigInt: true }).map((document) => {
    if (document.errors.length > 0) throw new Error('is neither valid YAML nor JSON');
    visit(document, {
      Scalar: (_, { value }, path) =>
        isSeq(path.at(-1)) && encryptedValue.exec(String(value))?.[4] === 'comment' ? visit.REMOVE : undefined,
    });
    return document.toJS({ mapAsMap: true });
  });
}

/** The metadata is flattened, with names such as `sops_age__list_0__map_enc`. */
function readDotenvTree(text: string): Map<unknown, Tree> {
  const [tree, metadata, age] = [new Map<unknown, Tree>(), new Map<unknown, Tree>(), [] as Documents];
  for (const line of text.split(/\r?\n/).filter((one) => one !== '' && !one.startsWith('#'))) {
    const [name, value] = splitPair(line.replaceAll('\\n', '\n'));
    const [, index, field] = /^sops_age__list_(\d{1,3})__map_(\w+)$/.exec(name) ?? [];
    if (index !== undefined) age[Number(index)] = (age[Number(index)] ?? new Map()).set(field, value);
    else if (name.startsWith('sops_')) metadata.set(name.slice('sops_'.length), value);
    else tree.set(name, value);
  }
  return tree.set('sops', metadata.set('age', age));
}

async function decryptDataKey(
  metadata: Map<unknown, Tree>,
  name: string,
  key: { identity: string; recipient: string },
) {
  const entry = [metadata.get('age')]
    .flat()
    .find((one) => one instanceof Map && one.get('recipient') === key.recipient);
  if (!(entry instanceof Map))
    throw new Error(
      `is not encrypted for this stack; add its key with: sops rotate -i --add-age ${key.recipient} ${name}`,
    );
  const { armor, Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  decrypter.addIdentity(key.identity);
  return decrypter.decrypt(armor.decode(String(entry.get('enc'))));
}

const damaged = () => new Error('was changed after SOPS had encrypted it; edit it only with sops');

class SopsCipher {
  readonly secrets: string[] = [];
  readonly #hash = createHash('sha512');

  constructor(
    private readonly key: Uint8Array,
    private readonly hashesOnlyEncrypted: boolean,
    private readonly replace: Replacer | undefined,
  ) {
    if (hashesOnlyEncrypted) this.#hash.update(createHash('sha256').update('sops').digest());
  }

  /** Items of a list have the list's path. */
  decryptTree(tree: Tree, path: string): Tree {
    if (tree instanceof Map)
      return new Map(Array.from(tree, ([key, one]) => [key, this.decryptTree(one, `${path}${key}:`)]));
    if (Array.isArray(tree)) return tree.map((one) => this.decryptTree(one, path));
    const type = typeof tree === 'string' ? encryptedValue.exec(tree)?.[4] : undefined;
    if (type === undefined) {
      const text = typeof tree === 'boolean' ? (tree ? 'True' : 'False') : String(tree ?? '');
      if (!this.hashesOnlyEncrypted) this.#hash.update(text);
      return tree;
    }
    const bytes = this.#decrypt(tree as string, path);
    const text = bytes.toString();
    this.#hash.update(bytes);
    this.secrets.push(text);
    if (this.replace) return this.replace(path, text);
    if (type === 'int') return BigInt(text);
    if (type === 'float') return Number(text);
    return type === 'bool' ? text === 'True' : path === 'data:' && !Buffer.from(text).equals(bytes) ? bytes : text;
  }

  verify(mac: string, lastModified: string): void {
    if (this.#decrypt(mac, lastModified).toString() !== this.#hash.digest('hex').toUpperCase()) throw damaged();
  }

  #decrypt(value: string, additionalData: string): Buffer {
    const [data, iv, tag] = (encryptedValue.exec(value) ?? []).slice(1, 4).map((part) => Buffer.from(part, 'base64'));
    try {
      const decipher = createDecipheriv('aes-256-gcm', this.key, iv!, { authTagLength: 16 });
      decipher.setAAD(Buffer.from(additionalData)).setAuthTag(tag!);
      return Buffer.concat([decipher.update(data!), decipher.final()]);
    } catch {
      throw damaged();
    }
  }
}

const printDotenv = (tree: Map<unknown, Tree>) =>
  Array.from(tree, ([name, value]) => `${name}=${String(value).replaceAll('\n', '\\n')}\n`).join('');

/** SOPS stores a file of any other type as JSON with the one key `data`. */
function printStructured(documents: Documents, name: string, isJSON: boolean): string | Buffer {
  if (!isJSON)
    return documents.map((one) => stringify(one, { compat: 'yaml-1.1', indent: 4, lineWidth: 0 })).join('---\n');
  const [tree] = documents as [Map<unknown, Tree>];
  const data = tree.size === 1 && !name.endsWith('.json') ? tree.get('data') : undefined;
  return typeof data === 'string' || data instanceof Buffer ? data : `${printJSON(tree, '\n')}\n`;
}

/** Unlike `JSON.stringify`, it keeps the order of all keys, and the digits of large integers. */
function printJSON(tree: Tree, newline: string): string {
  const inner = `${newline}\t`;
  const list = (items: string[]) => (items.length === 0 ? '' : `${inner}${items.join(`,${inner}`)}${newline}`);
  if (Array.isArray(tree)) return `[${list(tree.map((one) => printJSON(one, inner)))}]`;
  if (!(tree instanceof Map)) return typeof tree === 'bigint' ? String(tree) : JSON.stringify(tree);
  return `{${list(Array.from(tree, ([key, one]) => `${JSON.stringify(key)}: ${printJSON(one, inner)}`))}}`;
}
