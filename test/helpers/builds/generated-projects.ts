import { execFileSync } from 'node:child_process';
import { linkSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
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

const ignoreFiles = fc
  .tuple(fc.constantFrom('', '', '\uFEFF', '*\n', 'a\n'), fc.array(rule, { minLength: 3, maxLength: 8 }))
  .map(([start, rules]) => start + rules.join('\n'));

/** Names are written in Latin-1, so the last one is no UTF-8. */
const oddNames = [
  'a, b',
  ' space',
  'new\nline',
  '*',
  '[x]',
  '%41',
  '$A',
  'back\\slash',
  'a-b',
  'a.b',
  'x'.repeat(200),
  '\xff\xfe',
];
const linkTargets = ['a', 'a/b', '../b', 'x.env', '/a/key.pem', '..', '../../outside', 'missing', 'link'];
const extra = fc.record({
  directory: fc.constantFrom('', '', 'a/', 'a/b/', 'b/'),
  name: fc.constantFrom('link', 'link', ...oddNames),
  kind: fc.constantFrom('file', 'file', 'directory', 'symlink', 'symlink', 'hardlink', 'pipe'),
  mode: fc.constantFrom(0o644, 0o600, 0o755, 0o4750, 0o1777),
  target: fc.constantFrom(...linkTargets),
});
const source = fc.constantFrom(
  '.',
  '.',
  '.',
  'a',
  'a/b/',
  '/b',
  'a*',
  '*.env',
  '[ab]/*.pem',
  'é*',
  'link*',
  '*/link*',
  'a, b*',
  '$FROM',
);

/** `sources`: what its Dockerfile copies. `target`: the stage that is built. */
export const generatedProjects = fc.record({
  rules: fc.oneof({ arbitrary: fc.constant(''), weight: 1 }, { arbitrary: ignoreFiles, weight: 2 }),
  extras: fc.array(extra, { minLength: 2, maxLength: 8 }),
  sources: fc.array(source, { minLength: 1, maxLength: 3 }),
  args: fc.record({ FROM: fc.constantFrom('b/a', 'ab', '.'), TO: fc.constantFrom('to', 'a b', 'é') }),
  target: fc.constantFrom('first', 'second'),
});

export type GeneratedProject = typeof generatedProjects extends fc.Arbitrary<infer T> ? T : never;

/** Its image has what it copies in /context. */
export function writeProject(directory: string, { rules, extras, sources }: GeneratedProject): void {
  for (const path of paths.filter((one) => !directories.includes(`${one}/`))) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), path);
  }
  for (const { name, kind, mode, target, ...one } of new Map(
    extras.map((one) => [one.directory + one.name, one]),
  ).values()) {
    const path = Buffer.from(join(directory, one.directory, name), 'latin1');
    if (kind === 'file') writeFileSync(path, name, { mode });
    else if (kind === 'directory') mkdirSync(path, { mode: mode | 0o700 });
    else if (kind === 'symlink') symlinkSync(target, path);
    else if (kind === 'hardlink') linkSync(join(directory, 'a/x.env'), path);
    else execFileSync('mkfifo', [join(directory, one.directory, name)]);
  }
  const copies = sources.map((from, at) => `COPY ${JSON.stringify([from, `/context/${at}/$TO/`])}\n`);
  const dockerfile = `FROM scratch AS first
ARG FROM TO
WORKDIR /context
${copies.join('')}
FROM scratch AS second
COPY --from=first /context /context/again
`;
  writeFileSync(join(directory, 'Dockerfile'), dockerfile);
  writeFileSync(join(directory, '.dockerignore'), rules);
}
