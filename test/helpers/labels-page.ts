import { posix } from 'node:path';
import { versionOfLevel } from '../../src/model/feature-level.js';
import type { LabelPlace, LabelRow } from '../../src/model/labels/label-row.js';
import { labelTable, rowsOn } from '../../src/model/labels/label-table.js';
import { containerOptionOf } from '../../src/model/service/container-options/container-options.js';
import { networkOptionLabels } from '../../src/model/service/container-options/network-options.js';

/** Valid values of a label. */
export function examplesOf({ parse, example, default: usual }: LabelRow): readonly string[] {
  return parse.words ?? [example, usual].filter((text) => text !== undefined);
}

const code = (text: string) => `\`${text}\``;

function valuesOf({ parse, example, default: usual }: LabelRow): string {
  if (parse.words) return parse.words.map((word) => (word === usual ? `**${code(word)}**` : code(word))).join(', ');
  const shown = usual === undefined ? !parse.expected && example && `such as ${code(example)}` : `**${code(usual)}**`;
  return [shown, parse.expected].filter(Boolean).join('; ');
}

function line(row: LabelRow): string {
  const { name, flag, help, guide, level, role, guardedChange } = row;
  const needs = [level && versionOfLevel(level), role && `${code(role)}${guardedChange ? ' for some values' : ''}`];
  const label = guide === undefined ? code(name) : `[${code(name)}](${posix.join('../guide', guide)})`;
  const cells = [label, flag ? code(`--${flag}`) : '', valuesOf(row), help, needs.filter(Boolean).join(', ')];
  return `| ${cells.join(' | ')} |`;
}

const table = (rows: readonly LabelRow[]) =>
  ['| label | flag | values | effect | needs |', '|---|---|---|---|---|', ...rows.map(line)].join('\n');

const places: Partial<Record<LabelPlace, string>> = { file: 'secret, config', engine: "node's engine" };

/** docs/reference/labels.md */
export function labelsPage(): string {
  const ofServices = rowsOn('service').filter(
    (row) => !containerOptionOf(row.name) && !networkOptionLabels.some((one) => one === row),
  );
  const own = labelTable.filter(({ isOwn }) => isOwn);
  return `# Labels

Generated from the code by \`npm run docs\`.

What Docker's API has no field for is requested by labels, so that Docker's client, SDKs and compose files can use it. A wrong value is refused with the
label's name. An unknown \`shoal.*\` label, or one in the wrong place, gets a warning with the nearest known name; Docker's client shows it only for
\`service create\`, \`service update\` and the services that \`stack deploy\` updates.

Defaults are bold. A flag with an empty value removes its label. "Needs" is the version of all managers, and the role of an
access token.

## Services

Set them on the service (\`--label\`; in compose files \`deploy: labels:\`), not on its containers. [Container options](container-options.md) such as
\`shoal.privileged\` have a page of their own.

${table(ofServices)}

## Networks of a service

| label | effect |
|---|---|
${networkOptionLabels.map(({ name, help }) => `| ${code(name)} | ${help} |`).join('\n')}

## Nodes

${table(rowsOn('node'))}

## Cluster

The flags are those of \`swarm init\` and \`swarm update\`. Clusters created with 0.1 rebalance only with the label.

${table(rowsOn('cluster'))}

## Labels that Shoal sets

Do not change them: the daemon finds its containers and networks by them. Containers of tasks also have Docker's \`com.docker.swarm.…\`.

| label | on | says |
|---|---|---|
${own.map(({ name, on, help }) => `| ${code(name)} | ${places[on] ?? on} | ${help} |`).join('\n')}
`;
}
