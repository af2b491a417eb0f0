/** Quotes a word for a POSIX shell. */
export const quoteShellWord = (word: string) => `'${word.replaceAll("'", `'\\''`)}'`;

/** For a command to type on the client: double quotes where they suffice, since cmd.exe knows no others. */
export function quoteArgument(word: string): string {
  if (/^[\w@:./=+-]+$/.test(word)) return word;
  return /["$`!]|\\(?:[\\\n]|$)/.test(word) ? quoteShellWord(word) : `"${word}"`;
}

/** As `quoteShellWord`, except on Windows. */
export const quoteForPlatform = (word: string) =>
  process.platform === 'win32' ? quoteArgument(word) : quoteShellWord(word);

export const quoteShellCommand = (words: readonly string[]) => words.map(quoteShellWord).join(' ');

/** Splits a command line like a POSIX shell: quotes and backslashes apply, variables and globs do not. Throws for an open quote. */
export function splitWords(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote: '"' | "'" | undefined;
  for (let at = 0; at < line.length; at++) {
    const letter = line[at]!;
    if (quote === "'") {
      if (letter === "'") quote = undefined;
      else word += letter;
    } else if (letter === '\\') {
      const next = line[++at];
      if (next === undefined) throw new Error('EOF found after escape character');
      // In double quotes a backslash escapes only special characters.
      word = (word ?? '') + (quote === '"' && !'"\\$`'.includes(next) ? `\\${next}` : next);
    } else if (quote === '"') {
      if (letter === '"') quote = undefined;
      else word += letter;
    } else if (letter === '"' || letter === "'") {
      quote = letter;
      word ??= '';
    } else if (/\s/.test(letter)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else word = (word ?? '') + letter;
  }
  if (quote !== undefined) throw new Error('EOF found when expecting closing quote');
  if (word !== undefined) words.push(word);
  return words;
}

/** Splits comma-separated values. Quoted fields may contain commas, and `""` for a quote. */
export function splitCSV(line: string): string[] {
  const fields: string[] = [];
  const field = /(?:"((?:[^"]|"")*)"|([^",]*))(,|$)/y;
  for (;;) {
    const match = field.exec(line);
    if (match === null) throw new Error(`extraneous or missing " in quoted-field in '${line}'`);
    fields.push(match[1] === undefined ? match[2]! : match[1].replaceAll('""', '"'));
    if (match[3] === '') return fields;
  }
}

/** Splits comma-separated `key=value` fields; keys are converted to lower case. */
export function splitKeyValues(line: string): { key: string; value: string | undefined; field: string }[] {
  return splitCSV(line).map((field) => {
    const equals = field.indexOf('=');
    if (equals < 0) return { key: field.toLowerCase(), value: undefined, field };
    return { key: field.slice(0, equals).trim().toLowerCase(), value: field.slice(equals + 1).trim(), field };
  });
}

/** For a path that may stand in a sentence too. */
export const quotePath = (path: string): string => (/^[\w./-]+$/.test(path) ? path : quoteShellWord(path));
