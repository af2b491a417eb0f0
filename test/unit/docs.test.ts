import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import type { Flag } from '../../src/cli/base/command-line/flag.js';
import { packageRoot } from '../../src/model/package-root.js';
import { allCommands, type DocumentedCommand, generatedPages } from '../helpers/reference-pages.js';

const root = packageRoot();
const read = (path: string) => readFileSync(join(root, path), 'utf8');

function filesBelow(folder: string, ending: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(ending))
    .map((name) => join(folder, name));
}

const folders = ['bench', 'deploy', 'docs', 'proto', 'scripts', 'src', 'test'];
const pages = [
  ...readdirSync(root).filter((name) => name.endsWith('.md')),
  ...folders.flatMap((folder) => filesBelow(folder, '.md')),
];

const withoutCodeBlocks = (text: string) => text.replace(/^(```[\s\S]*?^```|(?: {4}.*\n)+)/gm, '');
const inlineCode = (text: string) =>
  [...withoutCodeBlocks(text).matchAll(/`((?:[^`\n]|\n(?!\n))+)`/g)].map(([, code]) => code!.replace(/\s+/g, ' '));

/** Anchors of a page's headings, as GitHub makes them. */
function anchorsOf(text: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, title = ''] of withoutCodeBlocks(text).matchAll(/^#+ (.*)$/gm)) {
    const plain = title.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').toLowerCase();
    const anchor = plain.replace(/[^\p{L}\p{N}\s_-]/gu, '').replaceAll(' ', '-');
    let unique = anchor;
    for (let number = 1; anchors.has(unique); number++) unique = `${anchor}-${number}`;
    anchors.add(unique);
  }
  return anchors;
}

function brokenLinks(page: string): string[] {
  const links = [...withoutCodeBlocks(read(page)).matchAll(/\]\(([^)\s]+)\)/g)].map(([, target]) => target!);
  return links.filter((link) => {
    if (/^[a-z]+:/.test(link)) return false;
    const [path = '', anchor] = link.split('#') as [string, string?];
    const target = path === '' ? page : relative(root, resolve(root, dirname(page), path));
    if (!existsSync(join(root, target))) return true;
    return anchor !== undefined && !anchorsOf(read(target)).has(anchor);
  });
}

/** Paths of this repository that a page names, which do not exist; `*` stands for a part of a name. */
function missingPaths(page: string): string[] {
  const text = read(page).replace(/\]\([^)]*\)/g, ']');
  const paths = [...text.matchAll(/(?<![\w./~-])(?:bench|deploy|docs|proto|scripts|src|test|bin|\.ci)\/[\w./*-]*/g)];
  return paths
    .map(([path]) => path.replace(/\.+$/, ''))
    .filter((path) => {
      if (!path.includes('*')) return !existsSync(join(root, path)) && !existsSync(join(root, `${path}.test.ts`));
      const folder = join(root, dirname(path));
      const pattern = new RegExp(
        `^${path
          .slice(dirname(path).length + 1)
          .replaceAll('.', '\\.')
          .replaceAll('*', '.*')}$`,
      );
      return !existsSync(folder) || !readdirSync(folder).some((name) => pattern.test(name));
    });
}

/** Names of sources without a folder, such as `planner.ts`, of which there is none. */
function missingSources(page: string, sources: ReadonlySet<string>): string[] {
  return inlineCode(read(page)).filter((code) => /^[\w-]+(?:\.test)?\.ts$/.test(code) && !sources.has(code));
}

/** Tests of the table of attacks, named without folder and ending, of which there is none. */
function missingTests(page: string): string[] {
  const names = inlineCode(read(page)).filter((code) => /^[a-z0-9-]+(?:\/[a-z0-9-]+)+(?:\.full)?$/.test(code));
  return names.filter(
    (name) => !['test/unit/', ''].some((folder) => existsSync(join(root, `${folder}${name}.test.ts`))),
  );
}

/** The lines of a page's examples that can hold commands. In a `console` block, lines without a prompt are output. */
function exampleLines(text: string): string[] {
  const joined = text.replace(/ *\\\n\s*/g, ' ');
  const indented = [...joined.matchAll(/^ {4}(.*)$/gm)].map(([, line]) => line!);
  const fenced = [...joined.matchAll(/^ *```(\w*)\n([\s\S]*?)^ *```/gm)].flatMap(([, language, block = '']) => {
    if (language === 'console') return [...block.matchAll(/^ *\w*\$ (.*)$/gm)].map(([, command]) => command!);
    return language === '' ? block.split('\n') : [];
  });
  return [...indented, ...fenced];
}

/** Command lines of `shoal` on a page: in its examples, and in its text, where `groups` may stand without the program's name. */
function commandLines(text: string, groups: ReadonlySet<string>): string[] {
  return [...exampleLines(text), ...inlineCode(text)].flatMap((line) => {
    const commands = line
      .split(/&&|\|\||[;|]| #|`|\$\(/)
      .map((part) => part.replace(/^(?:\w+# |\w+\$ )?(?:\w+=\S* )*/, '').trim());
    return commands.flatMap((command) => {
      const [, called] = /^(?:sudo )?(?:bin\/)?shoal (\S.*)$/.exec(command) ?? [];
      if (called !== undefined) return called;
      const [first = '', second = ''] = command.split(' ');
      return groups.has(first) && /^[a-z][a-z-]*$/.test(second) ? command : [];
    });
  });
}

/** What is wrong with a command line; undefined: nothing. Values are not looked at: pages have placeholders there. */
function problemOf(line: string, commands: readonly DocumentedCommand[]): string | undefined {
  const words = line.replace(/ "[^"]*"/g, ' VALUE').split(/\s+/);
  if (/^(?:COMMAND|--?\w)/.test(words[0]!)) return undefined;
  const length = commands.some(({ path }) => path === words[0]) ? 1 : 2;
  const name = words.slice(0, length).join(' ');
  if (length === 2 && words.length === 1)
    return commands.some(({ path }) => path.startsWith(`${name} `)) ? undefined : name;
  if (words[1] === '--help') return undefined;
  const command = commands.find(({ path }) => path === name);
  if (command === undefined) return `there is no command "shoal ${name}"`;
  const flags = command.spec.flags;
  for (let at = length; at < words.length; at++) {
    const word = words[at]!;
    const [, long, short, value] = /^(?:--([a-z][a-z0-9-]*)|-([A-Za-z]))(=.*)?/.exec(word) ?? [];
    if (long === undefined && short === undefined) {
      if (command.spec.optionsFirst) return undefined;
      continue;
    }
    if (long === 'help') continue;
    const flag: Flag<unknown> | undefined = flags.find((one) =>
      long === undefined ? one.short === short : one.name === long,
    );
    if (flag === undefined) return `"shoal ${name}" has no flag ${word}`;
    if (value === undefined && flag.valueWhenBare === undefined && (long !== undefined || word.length === 2)) at += 1;
  }
  return undefined;
}

const onEvery = (problems: (page: string) => readonly string[]) =>
  pages.flatMap((page) => problems(page).map((problem) => `${page}: ${problem}`));

describe('the documentation', () => {
  it('is generated anew whenever the code that it describes changes', async () => {
    for (const [path, text] of Object.entries(await generatedPages())) {
      assert.equal(read(path), text, `${path} is out of date: npm run docs`);
    }
  });

  it('links only to pages and headings that exist', () => {
    assert.deepEqual(onEvery(brokenLinks), []);
  });

  it('lists every page of the guide and the reference in its index', () => {
    const index = read('docs/README.md');
    const manual = pages.filter((page) => /^docs\/(guide|reference)\//.test(page));
    assert.deepEqual(
      manual.filter((page) => !index.includes(`(${relative('docs', page)})`)),
      [],
    );
  });

  it("has a section in the guide whose heading has the key term of each of an operator's questions", () => {
    const questions: { term: string }[] = JSON.parse(read('test/data/operator-questions.json')); // model-written
    const guide = filesBelow('docs/guide', '.md').map(read).map(withoutCodeBlocks).join('\n');
    const headings = guide
      .toLowerCase()
      .match(/^##+ .*/gm)!
      .join('\n');
    assert.deepEqual(
      questions.filter(({ term }) => !headings.includes(term.toLowerCase())),
      [],
    );
  });

  it('names only files and folders that exist', () => {
    const sources = new Set(
      ['src', 'test', 'bench'].flatMap((folder) => filesBelow(folder, '.ts')).map((path) => path.replace(/.*\//, '')),
    );
    assert.deepEqual(
      onEvery((page) => [...missingPaths(page), ...missingSources(page, sources)]),
      [],
    );
    assert.deepEqual(missingTests('docs/internals/security.md'), []);
  });

  it('shows only commands and flags that the program has', async () => {
    const commands = await allCommands();
    const groups = new Set(commands.flatMap(({ path, isShoalOnly }) => (isShoalOnly ? [] : path.split(' ')[0]!)));
    assert.deepEqual(
      onEvery((page) => commandLines(read(page), groups).flatMap((line) => problemOf(line, commands) ?? [])),
      [],
    );
  });

  it('is checked for the commands of console blocks, with their continuation lines and without their output', () => {
    const block = ['```console', '$ shoal service create \\', '  --name web nginx', 'service web created', '```'];
    assert.deepEqual(commandLines(block.join('\n'), new Set(['service'])), ['service create --name web nginx']);
  });

  it('has only figures in the README that the benchmarks have too', () => {
    const figures = read('README.md').match(/^\|.*\d s \|$/gm) ?? [];
    assert.ok(figures.length > 0);
    for (const row of figures) assert.ok(read('bench/README.md').includes(row), row);
  });

  it('quotes only log messages that the program writes', () => {
    const table = read('docs/reference/diagnosis.md');
    const cells = [...table.matchAll(/^\| (`.*?`) \| /gm)].map(([, cell]) => cell!);
    const messages = cells.flatMap((cell) => inlineCode(cell).flatMap((message) => message.split('…')));
    const sources = filesBelow('src', '.ts').map(read).join('\n');
    assert.ok(messages.length > 0);
    assert.deepEqual(
      messages.filter((message) => !sources.includes(message.trim())),
      [],
    );
  });
});
