/** A piece of a line in one style. */
export interface StyledText {
  text: string;
  /** Classes of its style; '' for plain text. */
  style: string;
}

/** Every escape sequence: those with parameters, texts for the terminal (titles, links), and short ones. Then control characters but tabs. */
const sequences =
  /\x1b\[([0-9;:]*)([ -/]*[@-~])|\x1b[\]PX^_][^\x07\x1b]*(?:\x07|\x1b\\)?|\x1b[ -/]*[0-~]?|[\x00-\x08\x0a-\x1f\x7f-\x9f]/g;

const attributes: Readonly<Record<number, string>> = { 1: 'bold', 2: 'dim', 3: 'italic', 4: 'underline', 7: 'inverse' };

/** The text alone. */
export function stripAnsi(text: string): string {
  return text.replace(sequences, '');
}

/** Splits a line at its colours. What else a terminal would do, such as moving the cursor, is left out. */
export function parseAnsi(line: string): StyledText[] {
  const pieces: StyledText[] = [];
  const style = new Map<string, string>(); // by what it sets
  let from = 0;
  const add = (text: string) => {
    if (text !== '') pieces.push({ text, style: [...style.values()].join(' ') });
  };
  for (const match of line.matchAll(sequences)) {
    const [all, parameters = '', command] = match;
    add(line.slice(from, match.index));
    from = match.index + all.length;
    if (command === 'm') applyStyle(style, parameters.split(/[;:]/).map(Number));
  }
  add(line.slice(from));
  return pieces;
}

function applyStyle(style: Map<string, string>, codes: readonly number[]): void {
  for (let at = 0; at < codes.length; at++) {
    const code = codes[at]!;
    const color = code % 10;
    if (code === 0) style.clear();
    else if (attributes[code]) style.set(attributes[code], `ansi-${attributes[code]}`);
    else if (code === 22) for (const name of ['bold', 'dim']) style.delete(name);
    else if (code >= 23 && code <= 27) style.delete(attributes[code - 20] ?? '');
    else if (code === 39) style.delete('color');
    else if (code === 38 || code === 48) {
      const [number, length] = paletteColor(codes.slice(at + 1));
      if (code === 38 && number !== undefined) style.set('color', `ansi-${number}`);
      else if (code === 38) style.delete('color');
      at += length;
    } else if ((code >= 30 && code <= 37) || (code >= 90 && code <= 97)) {
      style.set('color', `ansi-${code >= 90 ? color + 8 : color}`);
    }
  }
}

/** The number of a basic colour, undefined for another one, and how many codes name it: `5;N` or `2;R;G;B`. */
function paletteColor([kind, number = 0]: readonly number[]): [number | undefined, number] {
  if (kind === 5) return [number < 16 ? number : undefined, 2];
  return [undefined, kind === 2 ? 4 : 0];
}
