import { isMap, isScalar, isSeq, parseAllDocuments, type ScalarTag, stringify } from 'yaml';
import type { Decrypted, Metadata, Replacer, SopsCipher, SopsFile } from './cipher.js';

// YAML and JSON. Comments are left out of the result.

/** A number, boolean, time or null, as it is written. */
class Literal {
  constructor(readonly text: string) {}
}

/** JSON may repeat a key. */
class Mapping {
  constructor(readonly entries: [string, Tree][]) {}
}

type Tree = Mapping | Tree[] | Literal | string;

export function parseTreeFile(text: string, name: string): SopsFile {
  // The schema leaves all scalars as text: SOPS has other rules for their types than YAML has.
  const documents = parseAllDocuments(text, { schema: 'failsafe', uniqueKeys: false }).map(({ contents, errors }) => {
    if (errors.length > 0) throw new Error('is neither valid YAML nor JSON');
    const tree = treeOf(contents);
    return tree instanceof Mapping ? tree.entries : [];
  });
  const trees = documents.map((entries) => new Mapping(entries.filter(([key]) => key !== 'sops')));
  const metadata: Metadata = new Map(flatten(new Map(documents[0]).get('sops') ?? [], ''));
  if (!text.trimStart().startsWith('{'))
    return {
      metadata,
      decrypt(cipher, replace) {
        const plain = trees.map((tree) => decryptTree(tree, '', { cipher, replace, printFloat: printYAMLFloat }));
        return Buffer.from(plain.map(printYAML).join('---\n'));
      },
    };
  return { metadata, decrypt: (cipher, replace) => decryptJSON(trees[0]!, name, cipher, replace) };
}

/** SOPS quotes the strings that look like this. */
const literal =
  /^(?:true|false|null|-?\d+(?:\.\d+)?(?:e[-+]\d+)?|-?\.inf|\.nan|\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[-+]\d\d:\d\d))$/;

function treeOf(node: unknown): Tree {
  if (isSeq(node)) return node.items.map(treeOf);
  if (isMap(node)) return new Mapping(node.items.map(({ key, value }) => [sourceOf(key), treeOf(value)]));
  return isScalar(node) && node.type === 'PLAIN' && literal.test(sourceOf(node))
    ? new Literal(sourceOf(node))
    : sourceOf(node);
}

const sourceOf = (node: unknown) => (isScalar(node) ? (node.source ?? '') : '');

function flatten(tree: Tree, name: string): [string, string][] {
  if (Array.isArray(tree)) return tree.flatMap((one, at) => flatten(one, `${name}__list_${at}`));
  if (tree instanceof Mapping)
    return tree.entries.flatMap(([key, one]) => flatten(one, name === '' ? key : `${name}__map_${key}`));
  return [[name, tree instanceof Literal ? tree.text : tree]];
}

interface Decryption {
  cipher: SopsCipher;
  replace: Replacer | undefined;
  printFloat(value: number): string;
}

/** Items of a list have the list's path. Returns nothing for a comment, which SOPS stores as such an item. */
function decryptTree(tree: Tree, path: string, how: Decryption): Tree[] {
  if (Array.isArray(tree)) return [tree.flatMap((one) => decryptTree(one, path, how))];
  if (tree instanceof Mapping)
    return [new Mapping(tree.entries.map(([key, one]) => [key, decryptTree(one, `${path}${key}:`, how)[0] ?? '']))];
  const found = how.cipher.read(Buffer.from(tree instanceof Literal ? hashedText(tree) : tree), Buffer.from(path));
  if (found === undefined) return [tree];
  if (found.type === 'comment') return [];
  return [how.replace?.(path, String(found.bytes)) ?? scalarOf(found, how)];
}

const hashedWords = new Map(
  Object.entries({ true: 'True', false: 'False', null: '', '.inf': '+Inf', '-.inf': '-Inf', '.nan': 'NaN' }),
);

/** The form in which SOPS hashes and encrypts it. */
function hashedText({ text }: Literal): string {
  if (!/\de/.test(text)) return hashedWords.get(text) ?? text;
  return Number(text).toLocaleString('en', { useGrouping: false, maximumSignificantDigits: 21 });
}

function scalarOf({ bytes, type }: Decrypted, { printFloat }: Decryption): Tree {
  const text = String(bytes);
  if (!['int', 'float', 'bool', 'time'].includes(type)) return text;
  const word = hashedWords.entries().find(([, hashed]) => hashed === text)?.[0];
  return new Literal(word ?? (type === 'float' && text !== '-0' ? printFloat(Number(text)) : text));
}

/** As Go's `%g` for the shortest digits. */
function printYAMLFloat(value: number): string {
  const size = Math.abs(value);
  return size === 0 || (size >= 1e-4 && size < 1e6)
    ? String(value)
    : value.toExponential().replace(/(?<=e.)\d$/, '0$&');
}

const literalTag: ScalarTag = {
  tag: '!literal',
  default: true,
  identify: (value) => value instanceof Literal,
  resolve: (text) => text,
  stringify: ({ value }) => (value as Literal).text,
};

function printYAML([tree]: Tree[]): string {
  const yamlValueOf = (one: Tree): unknown => {
    if (Array.isArray(one)) return one.map(yamlValueOf);
    if (!(one instanceof Mapping)) return one;
    return new Map(one.entries.map(([key, value]) => [key === '<<' ? new Literal(key) : key, yamlValueOf(value)]));
  };
  return stringify(yamlValueOf(tree!), { compat: 'yaml-1.1', customTags: [literalTag], indent: 4, lineWidth: 0 });
}

/** SOPS stores a file of any other type as JSON with the one key `data`. A `.json` file was stored so if that value is JSON itself. */
function decryptJSON(tree: Mapping, name: string, cipher: SopsCipher, replace: Replacer | undefined): Buffer {
  const [[key, value] = [], ...others] = tree.entries;
  if (key === 'data' && typeof value === 'string' && others.length === 0) {
    const [stored, path] = [Buffer.from(value), Buffer.from('data:')];
    const found = cipher.decrypt(value, path);
    const bytes = found?.bytes ?? stored;
    if (name.endsWith('.json') ? /^\s*[{[]/.test(String(bytes)) : (found?.type ?? 'str') === 'str')
      return cipher.read(stored, path) && replace ? Buffer.from(replace('data:', String(bytes))) : bytes;
  }
  return Buffer.from(`${printJSON(decryptTree(tree, '', { cipher, replace, printFloat: String })[0]!, '\n')}\n`);
}

/** As Go does. Unlike `JSON.stringify`, it keeps the order of all keys, and the digits of large integers. */
function printJSON(tree: Tree, newline: string): string {
  if (tree instanceof Literal) return tree.text;
  const escaped = (letter: string) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`;
  if (typeof tree === 'string') return JSON.stringify(tree).replace(/[<>&\u2028\u2029]/g, escaped);
  const inner = `${newline}\t`;
  const list = (items: string[]) => (items.length === 0 ? '' : `${inner}${items.join(`,${inner}`)}${newline}`);
  if (Array.isArray(tree)) return `[${list(tree.map((one) => printJSON(one, inner)))}]`;
  return `{${list(tree.entries.map(([key, one]) => `${printJSON(key, '')}: ${printJSON(one, inner)}`))}}`;
}
