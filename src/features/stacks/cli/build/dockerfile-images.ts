// The images that a Dockerfile names. The engine's build endpoint has no named contexts, so Shoal writes other names in their place.

const continuedLines = String.raw`(?:.*\\[ \t]*\r?\n(?:[ \t]*(?:#.*)?\r?\n)*)*`;
const heredoc = String.raw`.*<<-?["']?(?<end>\w+)[^]*?^\t*\k<end>\r?$`;
const instruction = new RegExp(
  String.raw`^(?<start>\uFEFF?[ \t]*(?<keyword>[a-z]+)[ \t])(?<rest>${continuedLines}(?:${heredoc}|.*))`,
  'gim',
);
const gap = String.raw`(?:\s|\\\s|#.*\n)*`;
const leadingFlags = new RegExp(String.raw`^(?:${gap}--\S+)*${gap}`);
const source = /(?<=--from=|--mount=(?:\S*,)?from=)[^\s,]+/gi;
const everything = ['/'];

/**
 * The Dockerfile with what `replace` gives for each name after FROM and `from=`; undefined keeps the name. Lines keep their numbers.
 * `isStage`: an earlier stage has that name. `paths`: patterns that cover what the instruction reads there.
 * `args`: the build's arguments. Stages after `target` are not built, and stay as they are.
 */
export function replaceImages(
  dockerfile: string,
  { args, target }: { args: Readonly<Record<string, string>>; target?: string | undefined },
  replace: (name: string, isStage: boolean, paths: string[]) => string | undefined,
): string {
  const [variables, stages] = [new Map<string, string>(), new Set<string>()];
  let [hasStage, isPastTarget] = [false, false];
  const substitute = (word: string, paths = everything) => {
    const name = expand(word, variables);
    return replace(name, stages.has(name.toLowerCase()), paths) ?? word;
  };
  return dockerfile.replace(instruction, (whole: string, ...parts: unknown[]) => {
    const { start, keyword, rest } = parts.at(-1) as Record<'start' | 'keyword' | 'rest', string>;
    const [flags] = leadingFlags.exec(rest)!;
    const operands = rest.slice(flags.length);
    if (target && keyword.toUpperCase() === 'FROM') isPastTarget = stages.has(target.toLowerCase());
    if (isPastTarget) return whole;
    switch (keyword.toUpperCase()) {
      case 'ARG':
        for (const [, name, value = ''] of hasStage ? [] : operands.matchAll(/(\w+)(?:=(\S*))?/g))
          variables.set(name!, args[name!] ?? expand(value, variables));
        return whole;
      case 'FROM': {
        const replaced = start + flags + operands.replace(/^[^\s\\]+/, (word) => substitute(word));
        hasStage = true;
        stages.add(/\sAS[\s\\]+(\S+)/i.exec(operands)?.[1]?.toLowerCase() ?? '');
        return replaced;
      }
      default: {
        const paths = keyword.toUpperCase() === 'COPY' ? sourcesOf(operands) : everything;
        return start + flags.replace(source, (word) => substitute(word, paths)) + operands;
      }
    }
  });
}

/** Of a COPY. Only the builder knows what variables, quotes and escapes stand for. */
function sourcesOf(operands: string): string[] {
  const line = operands.replace(/\\[ \t]*\r?\n/g, '').trim();
  return /[$"'\\`#]/.test(line) ? everything : line.split(/\s+/).slice(0, -1);
}

function expand(word: string, variables: ReadonlyMap<string, string>): string {
  return word
    .replace(/["']/g, '')
    .replace(
      /\$(?:(\w+)|\{(\w+)(?::?-([^}]*))?\})/g,
      (_, plain, braced, fallback = '') => variables.get(plain ?? braced) || fallback,
    );
}
