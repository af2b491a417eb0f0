import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface CommandExample {
  /** `shoal service scale web=6` */
  command: string;
  /** Markdown; empty: none. */
  comment: string;
}

/** Rows of a table; both cells are Markdown. */
export type DocumentedTable = readonly { term: string; meaning: string }[];

/** What the pages of docs/ say about commands. */
export interface Documentation {
  /** By the command's path: `shoal service scale`. */
  examples: ReadonlyMap<string, readonly CommandExample[]>;
  environment: DocumentedTable;
  files: DocumentedTable;
}

const examples_max = 6; // of one command

/** Reads the pages in `folder`. `paths` are those of all commands. */
export function readDocumentation(folder: string, paths: readonly string[]): Documentation {
  const read = (...names: string[]) => readFileSync(join(folder, ...names), 'utf8');
  const guide = readdirSync(join(folder, 'guide'))
    .filter((name) => name.endsWith('.md'))
    .sort();
  const firstPage = 'tour.md'; // it has the plainest examples, which those of other pages must not crowd out
  const filesPage = read('reference', 'ports-and-files.md');
  const [belowState, elsewhere] = tablesOf(filesPage, 'Files');
  const [environment] = tablesOf(filesPage, 'Environment variables');
  if (belowState === undefined || elsewhere === undefined || environment === undefined) {
    throw new Error('docs/reference/ports-and-files.md lacks a table of files or environment variables');
  }
  const row = (cells: readonly string[]) => ({ term: cells[0]!, meaning: cells.at(-1)! });
  return {
    examples: examplesIn([firstPage, ...guide].map((name) => read('guide', name)).join('\n'), paths),
    environment: environment.map(row),
    files: [
      ...belowState.map(row).map(({ term, meaning }) => ({ term: term.replace('`', '`/var/lib/shoal/'), meaning })),
      ...elsewhere.map(row),
    ],
  };
}

/** Lines of code blocks that are one command each. */
function examplesIn(text: string, paths: readonly string[]): Map<string, CommandExample[]> {
  const examples = new Map<string, CommandExample[]>();
  for (const [, command = '', comment = ''] of text.matchAll(/^ {4}(shoal [^#\n]*[^#\s])(?: +# (.*))?$/gm)) {
    if (/[…|]|&&/.test(command)) continue; // has a placeholder, or more than one command
    const path = paths.findLast((each) => `${command} `.startsWith(`${each} `));
    if (path === undefined) continue;
    const others = examples.get(path) ?? [];
    if (others.length < examples_max && others.every((each) => each.command !== command)) {
      examples.set(path, [...others, { command, comment }]);
    }
  }
  return examples;
}

/** The cells of the tables below a heading of the second level, without their headers. */
function tablesOf(page: string, title: string): string[][][] {
  const section = page.split(/^## /m).find((each) => each.startsWith(`${title}\n`)) ?? '';
  return [...section.matchAll(/^\|.*\n\|[-|]+\n((?:\|.*(?:\n|$))+)/gm)].map(([, rows = '']) =>
    rows
      .trim()
      .split('\n')
      .map((row) =>
        row
          .slice(1, -1)
          .split(/(?<!\\)\|/)
          .map((cell) => cell.trim().replaceAll('\\|', '|')),
      ),
  );
}
