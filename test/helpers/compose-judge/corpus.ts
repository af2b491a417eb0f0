import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** The Compose files below the directory, each with the file that it overrides. */
export function projectsIn(corpus: string): { path: string; directory: string; composeFiles: string[] }[] {
  const paths = readdirSync(corpus, { recursive: true, encoding: 'utf8' }).map((path) => join(corpus, path));
  return paths
    .filter((path) => /\.ya?ml$/.test(path) && /^(?:services|include):/m.test(readFileSync(path, 'utf8')))
    .map((path) => {
      const [directory, name] = [dirname(path), basename(path)];
      const overridden = name.replace('.override', '');
      const isOverride = overridden !== name && paths.includes(join(directory, overridden));
      return { path, directory, composeFiles: isOverride ? [overridden, name] : [name] };
    });
}
