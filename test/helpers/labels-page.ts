import { posix } from 'node:path';
import { versionOfLevel } from '../../src/model/feature-level.js';
import { helpOf } from '../../src/model/labels/cluster-setting.js';
import type { LabelPlace, LabelRow } from '../../src/model/labels/label-row.js';
import { labelTable, rowsOn } from '../../src/model/labels/label-table.js';
import { containerOptionOf } from '../../src/model/service/container-options/container-options.js';
import { networkOptionLabels } from '../../src/model/service/container-options/network-options.js';

/** Valid values of a label. */
export function examplesOf({ parse, example, default: usual }: LabelRow): readonly string[] {
  return parse.words ?? [example, usual].filter((text) => text !== undefined);
}

const code = (text: string) => `\`${text}\``;

function valuesOf({ parse, example, default: former, inNewClusters: usual = former }: LabelRow): string {
  if (parse.words) return parse.words.map((word) => (word === usual ? `**${code(word)}**` : code(word))).join(', ');
  const shown = usual === undefined ? !parse.expected && example && `such as ${code(example)}` : `**${code(usual)}**`;
  return [shown, parse.expected].filter(Boolean).join('; ');
}

function line(row: LabelRow): string {
  const { name, flag, guide, level, role, guardedChange } = row;
  const help = helpOf(row);
  const needs = [
    level && versionOfLevel(level),
    role && `${code(role)}${guardedChange ? ' for some values' : ''}`,
  ].filter(Boolean);
  const label = guide === undefined ? code(name) : `[${code(name)}](${posix.join('../guide', guide)})`;
  const names = flag ? `${label}, ${code(`--${flag}`)}` : label;
  return `| ${names} | ${valuesOf(row)} | ${help}${needs.length > 0 ? ` (needs ${needs.join(', ')})` : ''} |`;
}

const table = (rows: readonly LabelRow[]) =>
  ['| label, flag | values | effect |', '|---|---|---|', ...rows.map(line)].join('\n');

const places: Partial<Record<LabelPlace, string>> = { file: 'secret, config', engine: "node's engine" };

/** docs/reference/labels.md */
export function labelsPage(): string {
  const ofServices = rowsOn('service').filter(
    (row) => !containerOptionOf(row.name) && !networkOptionLabels.some((one) => one === row),
  );
  const own = labelTable.filter(({ isOwn }) => isOwn);
  const ownRow = (place: LabelPlace) => {
    const names = own.filter(({ on }) => on === place).map(({ name }) => code(name));
    return `| ${places[place] ?? place} | ${names.join(', ')} |`;
  };
  return `# Labels

Generated from the code by \`npm run docs\`.

Labels request what Docker's API has no field for, so that every client can use it. A wrong value is refused. An unknown or misplaced \`shoal.*\` label gets a
warning, which \`docker stack deploy\` shows only for services that it updates.

Defaults are bold, and a flag with an empty value removes its label. Some labels need a version on all managers, or a role of access tokens.

## Services

Set them on the service (in compose files under \`deploy: labels:\`), not on its containers. [Container options](container-options.md) have their own page.

${table(ofServices)}

## Networks of a service

| label | effect |
|---|---|
${networkOptionLabels.map(({ name, help }) => `| ${code(name)} | ${help} |`).join('\n')}

## Nodes

${table(rowsOn('node'))}

## Cluster

The flags are those of \`swarm init\` and \`swarm update\`.

${table(rowsOn('cluster'))}

## Labels that Shoal sets

Do not change these, since the daemon finds its objects by them.

| on | labels |
|---|---|
${[...new Set(own.map(({ on }) => on))].map(ownRow).join('\n')}
`;
}
