import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';

const directories = ['', 'a/', 'a/b/', 'a/b/c/', 'ab/', 'b/', 'b/a/', '.git/'];
const fileNames = ['.env', 'x.env', 'key.pem', 'c', 'A1', 'é (1)', '^x'];
const paths = directories.flatMap((directory) => fileNames.map((name) => directory + name));

const part = fc.constantFrom(
  ...['a', 'a', 'a', 'b', 'b', 'c', 'ab', '.git', '.', '..', ...fileNames, 'Dockerfile', '.dockerignore'],
  ...['*', '*', '**', '**', '**', '***', '?', '.*', '*.env', '**.env', '**.pem', 'a*', 'a**', '**b', '**x*', 'a**c'],
  ...['[ab]', '[^a]*', '[a-c]?', '[!a]', '[[:upper:]]1', '*\\.env', '?\\ (1)', 'A\\d', '*]', '^*', '{a,b}'],
);
const rule = fc
  .tuple(
    fc.constantFrom('', '', '', '', '', '!', '!', '!', '! ', '/', '!/', './', ' ', '#'),
    fc.array(part, { minLength: 1, maxLength: 3 }),
    fc.constantFrom('', '', '', '/', ' ', '\r'),
  )
  .map(([start, parts, end]) => start + parts.join('/') + end)
  .filter((line) => !/^!\/(?:.*\/)?\.\.?(?![\w*])/.test(line)); // Docker refuses an exception for the root

/** The text of a .dockerignore for the files of `writeIgnoreCase`. */
export const ignoreFiles: fc.Arbitrary<string> = fc
  .tuple(fc.constantFrom('', '', '\uFEFF', '*\n', 'a\n'), fc.array(rule, { minLength: 3, maxLength: 8 }))
  .map(([start, rules]) => start + rules.join('\n'));

/** A project whose image has its context in /context. */
export function writeIgnoreCase(directory: string, rules: string): void {
  for (const path of paths.filter((one) => !directories.includes(`${one}/`))) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), path);
  }
  writeFileSync(join(directory, 'Dockerfile'), 'FROM scratch\nWORKDIR /context\nCOPY . .\n');
  writeFileSync(join(directory, '.dockerignore'), rules);
}
