import {
  Composer,
  type CST,
  type Document,
  type DocumentOptions,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  type Pair,
  type ParseOptions,
  Parser,
  parseDocument,
  type SchemaOptions,
  visit,
} from 'yaml';
import { decodeText } from '../model/text-files.js';
import { ComposeError } from './errors.js';
import { scalarTags } from './scalars.js';
import { replacingTags, taggedParts, withoutPart } from './tags.js';
import { FieldError } from './validators.js';
import { acceptKeys, toStandardYAML } from './yaml-dialect.js';

/** Far above real compose files; parsing this much takes seconds. */
const size_max_bytes = 4 * 1024 * 1024;
/** Number of values after alias expansion; enough for ten thousand services. */
const values_max = 1_000_000;
const characters_max = 16 * size_max_bytes;
const depth_max = 100;

/** A parsed compose file, or one of its YAML documents, with the line numbers of its parts. */
export class ComposeDocument {
  readonly root: Record<string, unknown>;
  /** The parts of earlier files that do not count, by their keys. */
  readonly replaced: readonly (readonly string[])[];
  /** Tags that mean nothing to Compose. */
  readonly unknownTags: readonly { tag: string; line: number }[];
  /** Variables that are not set, and have no default, with the keys of the text that they stand in. */
  readonly unset: { keys: readonly string[]; variable: string }[] = [];

  private constructor(
    readonly file: string,
    readonly document: Document,
    readonly lines: LineCounter,
    /** What may be behind an error in the file. */
    readonly hint: string,
  ) {
    const tags = withDepthErrors(file, () => ownTags(document));
    const value = withDepthErrors(file, () => readDocument(document, file, hint));
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw new ComposeError(`top-level object must be a mapping (${file})`);
    }
    withDepthErrors(file, () => checkSize(value, file));
    const tagged = tags.length > 0 ? taggedParts(document) : [];
    const resets = tagged.filter(({ isReset }) => isReset).map(({ keys }) => keys);
    // From the end, so that the entries of lists keep their numbers.
    this.root = resets.reduceRight(withoutPart, value as Record<string, unknown>);
    const isInList = (keys: readonly string[]) => keys.slice(2).some((key) => /^\d+$/.test(key));
    this.replaced = [...tagged.map(({ keys }) => keys).filter((keys) => !isInList(keys)), ...nullCommands(this.root)];
    this.unknownTags = tags
      .filter(({ tag }) => !replacingTags.includes(tag))
      .map(({ tag, offset }) => ({ tag, line: lines.linePos(offset).line }));
  }

  /** The documents of a file that are not empty. Throws `ComposeError` with file and line for invalid or oversized ones. */
  static parse(content: Uint8Array, file: string): ComposeDocument[] {
    if (content.length > size_max_bytes) {
      throw new ComposeError(
        `yaml: the file is too large: ${content.length} bytes, the maximum is ${size_max_bytes} (${file})`,
      );
    }
    const errorAt = (offset: number, what: string) =>
      new ComposeError(`yaml: line ${lines.linePos(offset).line}: ${what}${noBreakSpaceHint(text)} (${file})`);
    let text = decodeText(content, file).replace(/\r\n?/g, '\n');
    let [documents, lines] = parse(text, file);
    if (documents.some(({ errors }) => errors.length > 0)) {
      const standard = toStandardYAML(text);
      const [again, linesAgain] = parse(standard, file);
      if (again.every(({ errors }) => errors.length === 0)) [text, documents, lines] = [standard, again, linesAgain];
    }
    const [wrong] = documents.flatMap(({ errors }) => errors);
    if (wrong?.code === 'DUPLICATE_KEY') {
      const [key = ''] = /^[^\s:,}]+/.exec(text.slice(wrong.pos[0])) ?? [];
      throw errorAt(wrong.pos[0], `mapping key ${JSON.stringify(key)} is defined more than once`);
    }
    if (wrong !== undefined) throw errorAt(wrong.pos[0], wrong.message);
    return documents
      .filter(({ contents }) => contents !== null && !(isScalar(contents) && contents.value === null))
      .map((document) => new ComposeDocument(file, document, lines, noBreakSpaceHint(text)));
  }

  addUnset(variable: string, keys: readonly string[]): void {
    this.unset.push({ keys, variable });
  }

  /** The unset variables in the text at `keys`, and in what is below it, unless that is a whole service. */
  unsetAt(keys: readonly string[]): string[] {
    return this.unset
      .filter((one) => keys.every((key, at) => one.keys[at] === key))
      .filter((one) => keys.length > 2 || one.keys.length === keys.length)
      .map(({ variable }) => variable);
  }

  /** The line of the deepest existing part along `keys`, and how many of the keys matched. */
  find(keys: readonly string[]): { line: number | undefined; depth: number } {
    let node: Node | null | undefined = this.document.contents;
    let [offset, depth] = [undefined as number | undefined, 0];
    for (const key of keys) {
      if (isAlias(node)) node = node.resolve(this.document);
      if (isSeq(node)) {
        node = node.items[Number(key)] as Node | undefined;
        offset = node?.range?.[0] ?? offset;
      } else if (isMap(node)) {
        const pair: Pair | undefined = node.items.find((item) => isScalar(item.key) && String(item.key.value) === key);
        if (pair === undefined) break; // inserted by a merge key
        offset = (pair.key as Node).range?.[0] ?? offset;
        node = pair.value as Node | null;
      } else break;
      depth++;
    }
    return { line: offset === undefined ? undefined : this.lines.linePos(offset).line, depth };
  }
}

export interface Place {
  file: string;
  /** Undefined for a part of no line of its own. */
  line: number | undefined;
}

/** Where a part stands: in the last file that contains most of the path. */
export function placeOf(documents: readonly ComposeDocument[], keys: readonly string[]): Place {
  const found = documents.map((document) => ({ file: document.file, ...document.find(keys) }));
  const most = Math.max(...found.map(({ depth }) => depth));
  return found.findLast(({ depth }) => depth === most)!;
}

/** `file:line` of a part. */
export function locate(documents: readonly ComposeDocument[], keys: readonly string[]): string {
  const { file, line } = placeOf(documents, keys);
  return line === undefined ? file : `${file}:${line}`;
}

/** YAML takes a no-break space for a letter: in the indentation and behind a key that is a mistake. They come with text from web pages. */
function noBreakSpaceHint(text: string): string {
  const before = /^(?:\s*(?:-\s*)*|[^#\n"':]*:)\u00a0/m.exec(text);
  if (before === null) return '';
  const line = text.slice(0, before.index + before[0].length).split('\n').length;
  return `; line ${line} has a no-break space, which YAML does not treat as whitespace: replace it with a space`;
}

/** The remedy for variables that are not set. */
export function unsetHint(variables: readonly string[]): string {
  if (variables.length === 0) return '';
  const [are, them] = variables.length === 1 ? ['is', 'it'] : ['are', 'them'];
  return `; ${variables.join(', ')} ${are} not set: set ${them} in the environment or in .env`;
}

/** The error for a part of the files, with file, line and the unset variables that it is made of. */
export function errorAt(documents: readonly ComposeDocument[], keys: readonly string[], message: string): ComposeError {
  const unset = new Set(documents.flatMap((document) => document.unsetAt(keys)));
  const hint = documents.find((document) => document.hint !== '')?.hint ?? '';
  return new ComposeError(`${message}${unsetHint([...unset])}${hint} (${locate(documents, keys)})`);
}

/** Adds file and line to the errors of `read`. */
export function withPlace<T>(document: ComposeDocument, read: () => T): T {
  try {
    return read();
  } catch (thrown) {
    return failAt(document, thrown);
  }
}

export function failAt(document: ComposeDocument, thrown: unknown): never {
  if (thrown instanceof FieldError) throw errorAt([document], thrown.keys, thrown.message);
  throw thrown;
}

function parse(text: string, file: string): [Document[], LineCounter] {
  const lineCounter = new LineCounter();
  const documents = [...new Composer(parseOptions).compose(tokensOf(text, file, lineCounter))];
  for (const document of documents) acceptKeys(document);
  return [documents, lineCounter];
}

/** Stops at the first level that is too deep: what follows is recursive, and V8 does not always survive the end of its stack. */
function* tokensOf(text: string, file: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme);
    if (parser.stack.length > depth_max + 2) throw depthError(file); // with the document and a value
  }
  yield* parser.end();
}

const isNumber = /:(?:int|float)$/;
const parseOptions: ParseOptions & DocumentOptions & SchemaOptions = {
  merge: true,
  schema: 'core', // also behind `%YAML 1.1`
  strict: false, // a comment may follow a quote without a space
  stringKeys: true,
  customTags: (tags) => [...tags.filter((tag) => typeof tag === 'string' || !isNumber.test(tag.tag)), ...scalarTags],
  uniqueKeys: (a, b) => isScalar(a) && isScalar(b) && a.value === b.value && a.value !== '<<',
  logLevel: 'error',
};

/** The tags that are not YAML's. Gives their values back what a tag hides: a plain scalar may be a number, true or false. */
function ownTags(document: Document): { tag: string; offset: number }[] {
  const found: { tag: string; offset: number }[] = [];
  visit(document, {
    Value(_, node) {
      if (!node.tag?.startsWith('!')) return;
      found.push({ tag: node.tag, offset: node.range?.[0] ?? 0 });
      if (node.tag === '!override' && isScalar(node) && node.type === 'PLAIN')
        node.value = parseDocument(node.source ?? '', parseOptions).toJS();
    },
  });
  return found;
}

/** Null is no value, except for these keys, where it stands for that of the image. */
function nullCommands({ services }: Record<string, unknown>): string[][] {
  return Object.entries(services ?? {}).flatMap(([name, service]) =>
    ['command', 'entrypoint'].filter((key) => service?.[key] === null).map((key) => ['services', name, key]),
  );
}

function readDocument(document: Document, file: string, hint: string): unknown {
  try {
    return document.toJS({ maxAliasCount: -1 });
  } catch (thrown) {
    if (thrown instanceof RangeError) throw thrown;
    const isLoop = /was not resolved/.test((thrown as Error).message);
    throw new ComposeError(
      `yaml: ${isLoop ? 'an alias refers to its own anchor' : (thrown as Error).message}${hint} (${file})`,
    );
  }
}

/** Aliases can nest values so deeply that the stack overflows. */
function withDepthErrors<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (thrown) {
    if (thrown instanceof RangeError) throw depthError(file);
    throw thrown;
  }
}

function depthError(file: string): ComposeError {
  return new ComposeError(`yaml: the file is nested too deeply: the maximum is ${depth_max} levels (${file})`);
}

interface Size {
  values: number;
  characters: number;
  depth: number;
}

/** Rejects alias bombs. Aliases share their objects, so each is measured once. */
function checkSize(root: object, file: string): void {
  const measured = new Map<object, Size>();
  const measure = (value: unknown): Size => {
    if (typeof value !== 'object' || value === null)
      return { values: 1, characters: typeof value === 'string' ? value.length : 0, depth: 0 };
    return measured.getOrInsertComputed(value, () => {
      const parts = Object.values(value).map(measure);
      return {
        values: parts.reduce((sum, { values }) => sum + values, 1),
        characters: parts.reduce((sum, { characters }) => sum + characters, 0),
        depth: parts.reduce((most, { depth }) => Math.max(most, depth), 0) + 1,
      };
    });
  };
  const { values, characters, depth } = measure(root);
  if (depth > depth_max) throw depthError(file);
  if (values > values_max) {
    throw new ComposeError(`yaml: aliases expand to ${values} values, the maximum is ${values_max} (${file})`);
  }
  if (characters > characters_max) {
    throw new ComposeError(
      `yaml: aliases expand to ${characters} characters, the maximum is ${characters_max} (${file})`,
    );
  }
}

/** As `errorAt`, with the path of the part before the message. */
export function errorIn(documents: readonly ComposeDocument[], keys: readonly string[], what: string): ComposeError {
  return errorAt(documents, keys, `${keys.join('.')}: ${what}`);
}
