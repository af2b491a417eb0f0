import fs from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { decodeLossy } from '../../../model/text-files.js';

/** What git would ignore, for where it is not installed, finds no repository, or refuses one of another user. All paths are real and absolute. */
export class IgnoreRules {
  readonly #rules = new Map<string, Ignore>();

  /** `top`: the outermost directory whose rules count. `globalFile`: the user's rules for all repositories. */
  constructor(
    private readonly top: string,
    private readonly globalFile: string,
  ) {}

  ignores(path: string, isDirectory: boolean): boolean {
    const inner = this.#fromTop(path);
    return inner !== '' && this.#rulesIn(dirname(path)).ignores(isDirectory ? `${inner}/` : inner);
  }

  #fromTop(path: string): string {
    return relative(this.top, path).replaceAll(sep, '/').normalize();
  }

  /** Later rules override earlier ones. */
  #rulesIn(directory: string): Ignore {
    return this.#rules.getOrInsertComputed(directory, () => {
      const outer = directory === this.top ? linesOf(this.globalFile) : this.#rulesIn(dirname(directory));
      const own = ['.git/info/exclude', '.gitignore'].flatMap((name) => linesOf(join(directory, name)));
      return ignore({ ignorecase: process.platform !== 'linux', allowRelativePaths: true })
        .add(outer)
        .add(own.map((rule) => rebased(rule, this.#fromTop(directory))));
    });
  }
}

/** The root of the checkout that has the directory; without one, the directory that it has in common with the project. */
export function topOf(directory: string, project: string, mayBeInCheckout: boolean): string {
  const parents = [directory];
  for (let at = directory; at !== dirname(at); at = dirname(at)) parents.push(dirname(at));
  return (
    parents.find((one) => mayBeInCheckout && fs.existsSync(join(one, '.git'))) ??
    parents.find((one) => (project + sep).startsWith(one + sep)) ??
    directory
  );
}

function linesOf(file: string): string[] {
  try {
    const lines = decodeLossy(fs.readFileSync(file)).normalize().split(/\r?\n/);
    return lines.filter((line) => line.trim() !== '' && !line.startsWith('#'));
  } catch {
    return [];
  }
}

/** A subdirectory's rule as one of the top directory. Only a slash before its end anchors it. */
function rebased(rule: string, directory: string): string {
  if (directory === '') return rule;
  const prefix = `/${directory.replace(/[\\*?[\]]/g, '\\$&')}/${/\/.*\S/.test(rule) ? '' : '**/'}`;
  return rule.replace(/^(!?)\/?/, (_, negation) => negation + prefix);
}
