import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';

/** The codes are a type, so they are read from the sources: the model's, and what features add to it. */
function declarations(): string[] {
  const src = join(packageRoot(), 'src');
  const ofFeatures = readdirSync(join(src, 'features'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .sort();
  return ['model/status/problem-codes.ts', ...ofFeatures.map((name) => `features/${name}`)].flatMap(
    (path) => /interface ProblemCodes \{\n(.*?)\n *\}/s.exec(readFileSync(join(src, path), 'utf8'))?.[1] ?? [],
  );
}

function row(member: string): string {
  const line = member
    .replace(/^ *\* /gm, '')
    .replace(/\s+/g, ' ')
    .trim();
  const [, meaning, fix, code, kind] =
    /^\/\*\* (.+) @fix (.+) \*\/ '?([\w-]+)'?: '(problem|notice|on request)';$/.exec(line) ?? [];
  if (code === undefined) throw new Error(`a problem code needs a comment with its meaning and a @fix: ${line}`);
  return `| \`${code}\`${kind === 'problem' ? '' : ` (${kind})`} | ${meaning} | ${fix} |`;
}

function section(group: string): string {
  const [, title, page, members] = /^\/\/ (.+?): (\S+)\n(.+)$/s.exec(group.trim()) ?? [];
  if (page === undefined) throw new Error(`problem codes need a line "// Title: guide/page.md" above them: ${group}`);
  return `## ${title}

| Code | Meaning | What to do |
|---|---|---|
${members!
  .split(/(?<=';)\n/)
  .map(row)
  .join('\n')}

For background, see the [${page.split('/')[0]}](${relative('reference', page)}).
`;
}

export function problemsPage(): string {
  // TypeScript merges two declarations of one code without complaint.
  const codes = declarations().flatMap((body) => body.match(/[\w-]+(?='?: '(?:problem|notice|on request)';)/g) ?? []);
  assert.deepEqual(
    codes.filter((code, at) => codes.indexOf(code) !== at),
    [],
    'a problem code is declared twice',
  );
  return `# Problem codes

Generated from the code by \`npm run docs\`.

This page explains every problem that \`shoal status\` can report. The command itself prints the specific cause, and usually a command that fixes it.
To see the codes, run:

    shoal status --format json

The same codes appear in \`GET /shoal/status\`, in [notifications](../guide/notifications.md), and in the label \`code\` of the metric \`shoal_problems\`.
Match on the code in scripts and alerts, because messages may change. \`shoal doctor\` has [its own codes](diagnosis.md#checks-of-shoal-doctor).

Two kinds of entries do not change the exit code of \`shoal status\`, and send no notifications:

- A **notice** may be normal. In JSON, it is listed under \`Notices\`.
- An entry marked **on request** appears only with \`shoal status --single-points-of-failure\`. In JSON, it is listed under \`SinglePointsOfFailure\`.

${declarations()
  .flatMap((body) => body.split(/\n(?= *\/\/ )/))
  .map(section)
  .join('\n')}`;
}
