import {
  Composer,
  type CST,
  type Document,
  type DocumentOptions,
  isScalar,
  Lexer,
  LineCounter,
  type ParseOptions,
  Parser,
  parseDocument,
  type SchemaOptions,
} from 'yaml';
import { decodeText } from '../model/text-files.js';
import { ComposeError } from './errors.js';
import { Budget, checkFileSize, depth_max, tokens_max } from './limits.js';
import { scalarTags } from './scalars.js';
import { FieldError, isMapping } from './validators.js';
import { toStandardYAML } from './yaml-dialect.js';
import { type Refuse, tooDeep, YAMLTree } from './yaml-tree.js';

/** A parsed compose file, or one of its YAML documents, with the line numbers of its parts. */
export class ComposeDocument {
  readonly root: Record<string, unknown>;
  /** The parts of earlier files that do not count, by their keys: those that `!override` replaces, or `!reset` removes. */
  readonly replaced: readonly (readonly string[])[];
  /** Tags that mean nothing to Compose. */
  readonly unknownTags: readonly { tag: string; line: number }[];
  /** Variables that are not set, and have no default, with the keys of the text that they stand in. */
  readonly unset: { keys: readonly string[]; variable: string }[] = [];
  #replacedByName: Map<string, (readonly string[])[]> | undefined;

  private constructor(
    readonly file: string,
    private readonly tree: YAMLTree,
    private readonly lines: LineCounter,
    /** What may be behind an error in the file. */
    readonly hint: string,
  ) {
    // A tag hides that a plain scalar is a number, true or false.
    for (const node of tree.tagged) {
      if (node.tag === '!override' && isScalar(node) && node.type === 'PLAIN')
        node.value = parseDocument(node.source ?? '', parseOptions).toJS();
    }
    const root = tree.expand();
    if (!isMapping(root)) throw new ComposeError(`top-level object must be a mapping (${file})`);
    this.root = root;
    const isInList = (keys: readonly string[]) => keys.slice(2).some((key) => /^\d+$/.test(key));
    this.replaced = [...tree.replacing.filter((keys) => !isInList(keys)), ...nullCommands(root)];
    this.unknownTags = tree.tagged
      .filter(({ tag }) => tag !== '!override' && tag !== '!reset')
      .map(({ tag = '', range }) => ({ tag, line: lines.linePos(range?.[0] ?? 0).line }));
  }

  /** The documents of a file that are not empty. Throws `ComposeError` with file and line for invalid or oversized ones. */
  static parse(content: Uint8Array, file: string, budget = new Budget()): ComposeDocument[] {
    checkFileSize(content, file);
    const text = decodeText(content, file).replace(/\r\n?/g, '\n');
    let parsed = parse(text, file);
    if (parsed.error !== undefined) {
      const standard = toStandardYAML(text);
      const again = standard === text ? parsed : parse(standard, file);
      if (again.error === undefined) parsed = again;
    }
    const { documents, lines, error } = parsed;
    const hint = noBreakSpaceHint(text);
    const refuse: Refuse = (offset, what) =>
      new ComposeError(`yaml: line ${lines.linePos(offset).line}: ${what}${hint} (${file})`);
    if (error !== undefined) throw refuse(error.pos[0], error.message);
    const meter = budget.meter('yaml: the file and its aliases', file);
    return documents
      .filter(({ contents }) => contents !== null && !(isScalar(contents) && contents.value === null))
      .map((document) => new ComposeDocument(file, new YAMLTree(document, meter, refuse), lines, hint));
  }

  /** Those of `replaced` that are within a service or job, by their keys from there. */
  replacedIn(section: string, service: string): string[][] {
    this.#replacedByName ??= Map.groupBy(this.replaced, (keys) => keys.slice(0, 2).join('.'));
    return (this.#replacedByName.get(`${section}.${service}`) ?? []).flatMap((keys) =>
      keys.length > 2 ? [keys.slice(2)] : [],
    );
  }

  /** Once a project is loaded, its jobs and the steps of `pre_start` are services too. This leads from their keys to those in the file. */
  writtenKeys(keys: readonly string[]): readonly string[] {
    const [section, name = '', ...below] = keys;
    const has = (within: string, key: string) => Object.hasOwn(Object(this.root[within]), key);
    if (section !== 'services' || has('services', name)) return keys;
    if (has('jobs', name)) return ['jobs', name, ...below];
    const [, owner = '', step] = /^(.+)-pre-start-(\d+)$/.exec(name) ?? [];
    return has('services', owner) ? ['services', owner, 'pre_start', String(Number(step) - 1), ...below] : keys;
  }

  addUnset(variable: string, keys: readonly string[]): void {
    this.unset.push({ keys, variable });
  }

  /** The unset variables in the text at `keys`, and in what is below it, unless that is a whole service. */
  unsetAt(path: readonly string[]): string[] {
    const keys = this.writtenKeys(path);
    return this.unset
      .filter((one) => keys.every((key, at) => one.keys[at] === key))
      .filter((one) => keys.length > 2 || one.keys.length === keys.length)
      .map(({ variable }) => variable);
  }

  /** The line of the deepest existing part along `keys`, and how many of the keys matched. */
  find(keys: readonly string[]): { line: number | undefined; depth: number } {
    const { offset, depth } = this.tree.find(this.writtenKeys(keys));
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
  const before = /(?<![^\n])(?:[ \t-]*|[^#\n"':]*:)\u00a0/.exec(text);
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

function parse(text: string, file: string) {
  const lines = new LineCounter();
  const documents: Document[] = [];
  for (const document of new Composer(parseOptions).compose(tokensOf(text, file, lines), true)) {
    const error = document.errors.find(({ code }) => code !== 'NON_STRING_KEY'); // `YAMLTree` accepts more keys
    if (error !== undefined) return { documents: [], lines, error };
    documents.push(document);
  }
  return { documents, lines };
}

/**
 * Stops at the first level that is too deep: what follows is recursive, and V8 does not always survive the end of its stack. Also stops at a token that
 * belongs nowhere, as each further one would become an error.
 */
function* tokensOf(text: string, file: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      yield token;
      if (token.type === 'error') return;
    }
    // The stack also has the document and a value.
    if (parser.stack.length > depth_max + 2) throw new ComposeError(`yaml: ${tooDeep} (${file})`);
    if (++count > tokens_max)
      throw new ComposeError(`yaml: the file has more than ${tokens_max} tokens, the maximum (${file})`);
  }
  yield* parser.end();
}

const isNumber = /:(?:int|float)$/;
const parseOptions: ParseOptions & DocumentOptions & SchemaOptions = {
  merge: false,
  resolveKnownTags: false, // `!!set` and `!!omap` are an ordinary mapping and list
  schema: 'core', // also behind `%YAML 1.1`
  strict: false, // a comment may follow a quote without a space
  stringKeys: true,
  customTags: (tags) => [
    ...tags.filter((tag) => typeof tag === 'string' || !isNumber.test(tag.tag)),
    ...scalarTags,
    'binary',
  ],
  uniqueKeys: false,
  logLevel: 'error',
};

/** Null is no value, except for these keys, where it stands for that of the image. */
function nullCommands(root: Record<string, unknown>): string[][] {
  return ['services', 'jobs'].flatMap((section) =>
    Object.entries(isMapping(root[section]) ? root[section] : {}).flatMap(([name, service]) =>
      ['command', 'entrypoint'].filter((key) => Object(service)[key] === null).map((key) => [section, name, key]),
    ),
  );
}

/** As `errorAt`, with the path of the part before the message. */
export function errorIn(documents: readonly ComposeDocument[], keys: readonly string[], what: string): ComposeError {
  const written = documents.map((document) => document.writtenKeys(keys)).findLast((one) => one !== keys) ?? keys;
  return errorAt(documents, keys, `${written.join('.')}: ${what}`);
}
