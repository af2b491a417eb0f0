import { CST, Lexer } from 'yaml';
import { size_max_bytes } from './limits.js';

// Compose's YAML parser accepts more than YAML 1.2 does, and people's files rely on it.

const quoted = String.raw`"(?:\\[\s\S]|[^"\\])*"|'(?:''|[^'])*'`;
/** Within brackets: a text in quotes where a value begins, a comment, a bracket, or a dash that is a whole value. */
const flowToken = new RegExp(
  String.raw`(?<![^\s[{,:])(?:${quoted})|(?<!\S)#.*|[[\]{}]|-(?<=[[,]\s*-)(?=\s*[,\]])`,
  'g',
);
const quotedToken = new RegExp(quoted, 'y');
const marks: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];
/** Each repair reads the file again up to its place: this is enough for 200 of them in 80 KB. */
const reread_max_characters = 2 * size_max_bytes;

/** Rewrites to YAML 1.2, with the same line numbers: indents the further lines of texts in quotes and of brackets, quotes a dash in brackets, and unescapes `\'`. */
export function toStandardYAML(text: string): string {
  let result = text;
  for (let [from, reread] = [0, 0]; reread < reread_max_characters; reread += from) {
    const start = firstIrregular(result, from);
    const end = start === undefined ? undefined : endOf(result, start);
    if (start === undefined || end === undefined) break;
    const indentation = ' '.repeat(indentationAt(result, start) + 1);
    const lines = result.slice(start, end).replace(flowToken, standardToken).split('\n');
    if (result.length + (lines.length - 1) * indentation.length > size_max_bytes) break;
    const repaired = lines.join(`\n${indentation}`);
    result = result.slice(0, start) + repaired + result.slice(end);
    from = start + repaired.length;
  }
  return result;
}

function standardToken(token: string): string {
  if (token === '-') return '"-"';
  return token[0] === '"' ? token.replace(/\\(.)/gs, (all, one) => (one === "'" ? one : all)) : token;
}

/** Deeper than every block that contains the place. */
function indentationAt(text: string, offset: number): number {
  return offset - text.lastIndexOf('\n', offset);
}

/** The start of the first value in quotes or brackets, from an offset on, that YAML 1.2 would refuse. */
function firstIrregular(text: string, from: number): number | undefined {
  let [offset, depth, start, isPlain] = [0, 0, 0, false];
  for (const token of new Lexer().lex(text)) {
    const type = isPlain ? 'scalar' : CST.tokenType(token);
    if (depth === 0 && type !== 'flow-error-end') start = offset;
    let isIrregular = type === 'flow-error-end' || (type === 'seq-item-ind' && depth > 0);
    if (type === 'flow-map-start' || type === 'flow-seq-start') depth++;
    else if (type === 'flow-map-end' || type === 'flow-seq-end') depth = Math.max(0, depth - 1);
    else if (type === 'flow-error-end') depth = 0;
    else if (type === 'double-quoted-scalar' || type === 'single-quoted-scalar')
      isIrregular = endOf(text, offset) !== offset + token.length || (token[0] === '"' && token.includes("\\'"));
    if (isIrregular && start >= from) return start;
    isPlain = !isPlain && token === CST.SCALAR;
    if (!marks.includes(token)) offset += token.length;
  }
  return undefined;
}

/** Behind the closing quote or bracket; undefined if there is none. */
function endOf(text: string, start: number): number | undefined {
  quotedToken.lastIndex = start;
  if (`"'`.includes(text[start]!)) return quotedToken.test(text) ? quotedToken.lastIndex : undefined;
  let depth = 0;
  for (const { 0: token, index } of text.slice(start).matchAll(flowToken)) {
    if (token === '[' || token === '{') depth++;
    else if ((token === ']' || token === '}') && --depth === 0) return start + index + 1;
  }
  return undefined;
}
