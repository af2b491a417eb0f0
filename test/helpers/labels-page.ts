import { posix } from 'node:path';
import { groupByTopic } from '../../src/cli/help/sections.js';
import { type HelpTopics, serviceTopics, swarmTopics } from '../../src/cli/help/topics.js';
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
  const { name, flag, guide, level, role, guardedChange } = row;
  const help = row.help;
  const needs = [
    level && versionOfLevel(level),
    role && `${code(role)}${guardedChange ? ' for some values' : ''}`,
  ].filter(Boolean);
  const label = guide === undefined ? code(name) : `[${code(name)}](${posix.join('../guide', guide)})`;
  const names = flag ? `${label}, ${code(`--${flag}`)}` : label;
  return `| ${names} | ${valuesOf(row)} | ${help}${needs.length > 0 ? ` (needs ${needs.join(', ')})` : ''} |`;
}

const table = (rows: readonly LabelRow[]) =>
  ['| Label, flag | Values | Description |', '|---|---|---|', ...rows.map(line)].join('\n');

/** The topics of `--help`, and the labels that have no flag. */
const serviceLabelTopics: HelpTopics = {
  ...serviceTopics,
  Placement: `${serviceTopics.Placement} placement rebalance`,
  'Jobs and schedules': `${serviceTopics['Jobs and schedules']} job-*`,
  'Load balancing and ports': 'lb-* ports-* expose external-links',
};

function tablesByTopic(topics: HelpTopics, rows: readonly LabelRow[]): string {
  const flagName = ({ flag, name }: LabelRow) => flag ?? name.split('.').slice(1).join('-');
  return groupByTopic(topics, rows, flagName)
    .map(({ title, items }) => `### ${title}\n\n${table(items)}`)
    .join('\n\n');
}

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

Shoal stores settings that Docker's API has no field for in \`shoal.*\` labels. You can set them with any Docker client or in a Compose file. Most labels also
have a flag, so these two commands are equivalent:

    shoal service update --http-host example.com web
    shoal service update --label-add shoal.http.host=example.com web

To remove a label, give its flag an empty value. A [protection](deployments.md#protections) is also removed by the value \`off\`, and stays if a deployment leaves it out.
In the tables, default values are **bold**. "Needs" names the Shoal version that all managers must run, or the
role that an access token must have.

Shoal checks labels when you set them:

- An invalid value is rejected.
- An unknown service label in the namespace of a feature, such as \`shoal.http.*\`, \`shoal.scale.*\` or \`shoal.schedule.*\`, is rejected. A container option
  that is written with \`_\` instead of \`-\` is also rejected.
- Any other unknown \`shoal.*\` label causes a warning, as does a label on the wrong kind of object. \`docker stack deploy\` shows these warnings only for
  services that it updates.

## Services

Set these labels on the service, not on its containers. In a Compose file, put them under \`deploy: labels:\`. The flags belong to \`shoal service create\` and
\`shoal service update\`. [Container options](container-options.md) have their own page.

${tablesByTopic(serviceLabelTopics, ofServices)}

## Networks of a service

Replace \`NETWORK\` with the name of the network in the cluster.

| Label | Description |
|---|---|
${networkOptionLabels.map(({ name, help }) => `| ${code(name)} | ${help} |`).join('\n')}

## Containers

In a Compose file, put these under \`labels:\` of the service.

${table(rowsOn('container').filter(({ isOwn }) => !isOwn))}

## Nodes

Set these labels with \`shoal node update --label-add LABEL=VALUE NODE\`.

${table(rowsOn('node'))}

## Cluster

These settings apply to the whole cluster. Set them with the flags of \`shoal swarm init\` or \`shoal swarm update\`.
[Change a cluster setting](../guide/daily-operations.md#change-a-cluster-setting) shows how to list and reset them.

${tablesByTopic(swarmTopics, rowsOn('cluster'))}

## Labels that Shoal sets

Do not change these labels. The daemon uses them to find its own objects.

| Object | Labels |
|---|---|
${[...new Set(own.map(({ on }) => on))].map(ownRow).join('\n')}
`;
}
