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

function codeTables(): string[] {
  const lines = declarations();
  return lines.flatMap((line, at) => {
    if (line.startsWith('// ')) return ['', `### ${line.slice(3)}`, '', '| Code | Facts | Meaning |', '|---|---|---|'];
    const [, code, facts = ''] = /^'?([a-z-]+)'?: (.*);$/.exec(line) ?? [];
    if (code === undefined) return [];
    const meaning = /^\/\*\* (.*) \*\/$/.exec(lines[at - 1] ?? '')?.[1];
    if (meaning === undefined) throw new Error(`the reason ${code} needs a comment of one line`);
    const names = facts === 'never' ? '' : facts.replaceAll("'", '`').replaceAll(' |', ',');
    return `| \`${code}\` | ${names} | ${meaning} |`;
  });
}

export function reasonsPage(): string {
  const statuses = [...new Set(Object.values(errorCodes))].sort();
  const codesOf = (status: number) => Object.entries(errorCodes).filter(([, one]) => one === status);
  return `# Reason codes

Generated from the code by \`npm run docs\`.

A reason is a machine-readable explanation of why a task is pending or has failed, an update is paused, a node is down, or a request was rejected.
In scripts, read \`Reasons\` instead of matching messages, because the wording of messages can change between releases.

## Where to find reasons

| Object | Location of \`Reasons\` |
|---|---|
| Task or node | \`Status\` |
| Service | \`UpdateStatus\`, \`CanaryStatus\`, \`ScaleStatus\`, and each run of a scheduled job |
| Dry run | Each task that would wait |
| API error | The response body; see [API error codes](#api-error-codes) |

## Format of a reason

\`Reasons\` is a list with the main reason first. A secondary reason only appears after another reason, and adds detail to it. This example is from a pending task
whose placement constraint matches no node:

\`\`\`json
{"Code": "constraint", "Facts": {"constraint": "node.labels.disk==ssd"}, "NodeIDs": ["…"], "NodeCount": 12}
\`\`\`

| Field | Description |
|---|---|
| \`Code\` | One of the codes below. |
| \`Facts\` | Details that depend on the code. All values are strings, and lists are comma-separated. |
| \`NodeIDs\` | Up to five of the nodes that the reason applies to. |
| \`NodeCount\` | The total number of nodes that the reason applies to. |

## Codes
${codeTables().join('\n')}

## API error codes

An error response has a \`code\` field in addition to Docker's \`message\` field, and can also have \`Reasons\`. Errors that are passed through from Docker Engine
have no \`code\`.

| HTTP status | Codes |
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
