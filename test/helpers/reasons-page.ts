import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorCodes } from '../../src/model/errors.js';
import { packageRoot } from '../../src/model/package-root.js';

/** The vocabulary is a type, so it is read from the sources: the model's, and what features add to it. */
function declarations(): string[] {
  const src = join(packageRoot(), 'src');
  const ofFeatures = readdirSync(join(src, 'features'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .sort();
  return ['model/reasons/codes.ts', ...ofFeatures.map((name) => `features/${name}`)].flatMap((path) => {
    const body = /interface ReasonFacts \{\n(.*?)\n *\}/s.exec(readFileSync(join(src, path), 'utf8'))?.[1];
    return body?.split('\n').map((line) => line.trim()) ?? [];
  });
}

function rows(): string[] {
  const lines = declarations();
  return lines.flatMap((line, at) => {
    if (line.startsWith('// ')) return `| **${line.slice(3)}** | |`;
    const [, code, facts = ''] = /^'?([a-z-]+)'?: (.*);$/.exec(line) ?? [];
    if (code === undefined) return [];
    const meaning = /^\/\*\* (.*) \*\/$/.exec(lines[at - 1] ?? '')?.[1];
    if (meaning === undefined) throw new Error(`the reason ${code} needs a comment of one line`);
    const names = facts === 'never' ? '' : ` (${facts.replaceAll("'", '`').replaceAll(' |', ',')})`;
    return `| \`${code}\`${names} | ${meaning} |`;
  });
}

export function reasonsPage(): string {
  const statuses = [...new Set(Object.values(errorCodes))].sort();
  const codesOf = (status: number) => Object.entries(errorCodes).filter(([, one]) => one === status);
  return `# Reasons

Generated from the code by \`npm run docs\`.

Messages may change; programs read \`Reasons\`. Tasks and nodes have them in \`Status\`; services in \`UpdateStatus\`, \`CanaryStatus\`, \`ScaleStatus\` and their runs; dry runs
in waiting tasks. The main one is first. None are stored until all managers run 0.3.0, and older nodes report none.

    {"Code": "constraint", "Facts": {"constraint": "node.labels.disk==ssd"}, "NodeIDs": ["…"], "NodeCount": 12}

\`NodeIDs\` has at most five of the nodes that it is true of. Facts are strings; lists are joined by commas.

| code (facts) | meaning |
|---|---|
${rows().join('\n')}

## Refusals

An error has a \`code\` beside Docker's \`message\`, unless it is the engine's, and may have \`Reasons\`.

| status | code |
|---|---|
${statuses
  .map(
    (status) =>
      `| ${status} | ${codesOf(status)
        .map(([code]) => `\`${code}\``)
        .join(', ')} |`,
  )
  .join('\n')}
`;
}
