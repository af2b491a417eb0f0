import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CommandSpec, loadCommands } from '../../src/cli/base/command-line/command.js';
import type { Flag } from '../../src/cli/base/command-line/flag.js';
import { createContext } from '../../src/cli/base/context.js';
import { exitCodes } from '../../src/cli/base/errors.js';
import { daemonFlags } from '../../src/cli/daemon.js';
import { groupByTopic } from '../../src/cli/help/sections.js';
import { commandTopics, daemonTopics } from '../../src/cli/help/topics.js';
import { createProgram } from '../../src/cli/program.js';
import { labelTable } from '../../src/model/labels/label-table.js';
import { packageRoot } from '../../src/model/package-root.js';
import { compatibilityPage } from './compatibility.js';
import { composePage } from './compose-page.js';
import { containerOptionsPage } from './container-options-page.js';
import { enginesPage } from './engine-results.js';
import { labelsPage } from './labels-page.js';
import { limitationsPage } from './limitations-page.js';
import { metricsPage } from './metrics-page.js';
import { problemsPage } from './problems-page.js';
import { reasonsPage } from './reasons-page.js';

// The generated pages of docs/: `npm run docs` writes them, test/unit/docs.test.ts compares them.

/** One command of `shoal`, by its words: `service create`. */
export interface DocumentedCommand {
  path: string;
  summary: string;
  /** Docker does not have it. */
  isShoalOnly: boolean;
  spec: Pick<CommandSpec, 'flags' | 'optionsFirst'>;
}

/** Every command that does something, groups of commands left out. */
export async function allCommands(): Promise<DocumentedCommand[]> {
  const commands = await loadCommands(createProgram(createContext));
  return commands
    .filter(({ visibleCommands }) => visibleCommands.length === 0)
    .map((command) => ({
      path: command.path.replace('shoal ', ''),
      summary: command.description(),
      isShoalOnly: !command.isInDocker,
      spec: command,
    }));
}

const inCell = (text: string) => text.replace(/[|<]/g, '\\$&').replace(/\s+/g, ' ');

function flagTable(flags: readonly Flag<unknown>[]): string {
  const rows = flags.map(({ name, short, kind, defaultText, usage }) => {
    const names = `\`--${name}${kind === '' ? '' : ` ${kind}`}\`${short === undefined ? '' : `, \`-${short}\``}`;
    return `| ${names} | ${inCell(usage)}${defaultText === undefined ? '' : ` (default \`${defaultText.replaceAll('"', '')}\`)`} |`;
  });
  return `| Flag | Description |\n|---|---|\n${rows.join('\n')}`;
}

function daemonPage(): string {
  const sections = groupByTopic(daemonTopics, daemonFlags, ({ name }) => name).map(
    ({ title, items }) => `## ${title}\n\n${flagTable(items)}`,
  );
  return `# shoal daemon

Generated from the code by \`npm run docs\`.

\`shoal daemon\` runs on every node, alongside Docker Engine. This page lists its flags. With the [systemd unit](../guide/install.md#configure-the-daemon), set them in
\`SHOAL_FLAGS\` in \`/etc/default/shoal\`, then run \`systemctl restart shoal\`.

A daemon that does not run as root has no overlay networks, and uses the user-space load balancer for published ports.

${sections.join('\n\n')}
`;
}

/** Flags that Shoal adds to Docker's commands, each once with its commands. Those that set labels are on the pages of the labels. */
function addedFlagRows(commands: readonly DocumentedCommand[]): string[] {
  const labelFlags = new Set(labelTable.flatMap(({ flag }) => (flag ? [flag, `${flag}-add`, `${flag}-rm`] : [])));
  const byUsage = new Map<string, { names: Set<string>; paths: string[] }>();
  for (const { path, spec } of commands.filter(({ isShoalOnly }) => !isShoalOnly)) {
    for (const { name, usage, isShoalOnly, shoalUsage = isShoalOnly ? usage : undefined } of spec.flags) {
      if (shoalUsage === undefined || labelFlags.has(name)) continue;
      const { names, paths } = byUsage.get(shoalUsage) ?? { names: new Set<string>(), paths: [] };
      byUsage.set(shoalUsage, { names: names.add(`\`--${name}\``), paths: [...paths, `\`${path}\``] });
    }
  }
  return [...byUsage].map(
    ([usage, { names, paths }]) => `| ${[...names].join(', ')} | ${paths.join(', ')} | ${inCell(usage)} |`,
  );
}

function commandsPage(commands: readonly DocumentedCommand[]): string {
  const own = commands.filter(({ isShoalOnly, path }) => isShoalOnly && !path.startsWith('lab '));
  const sections = groupByTopic(commandTopics, own, ({ path }) => path.split(' ')[0]!).map(({ title, items }) => {
    const rows = items.map(({ path, summary }) => `| \`${path}\` | ${summary} |`);
    return `### ${title}\n\n| Command | Description |\n|---|---|\n${rows.join('\n')}`;
  });
  return `# Commands beyond Docker's

Generated from the code by \`npm run docs\`.

\`shoal\` accepts the cluster commands of \`docker\`, with the same flags and output formats. This page lists the commands and flags that Shoal adds.

For flags and examples, run \`shoal COMMAND --help\`, or read a manual page such as \`man shoal-service-create\`. Help lists Shoal's additions under
"Beyond Docker". In long lists, which are grouped by topic, it marks them with \`*\`.

## Commands

${sections.join('\n\n')}

\`shoal lab --help\` lists the commands for [test clusters](installation.md#test-clusters).

## Flags of Docker's commands

Shoal adds these flags and values to Docker's commands. For more flags of services and of the cluster, see [labels](labels.md) and
[container options](container-options.md).

| Flag | Commands | Description |
|---|---|---|
${addedFlagRows(commands).join('\n')}

## Exit codes

| Code | Meaning |
|---|---|
${exitCodes.map(([code, meaning]) => `| ${code} | ${meaning} |`).join('\n')}
`;
}

/** The list of decisions, by their titles. */
function decisionsPage(): string {
  const folder = join(packageRoot(), 'docs', 'decisions');
  const files = readdirSync(folder).filter((name) => /^\d{4}-/.test(name));
  const rows = files.sort().map((name) => {
    const [, number, title] = /^# (\d+)\. (.*)$/m.exec(readFileSync(join(folder, name), 'utf8')) ?? [];
    return `| ${number} | [${title}](${name}) |`;
  });
  return `# Decisions

What was decided, why, and what was not taken. Generated by \`npm run docs\`.

| | decision |
|---|---|
${rows.join('\n')}
`;
}

/** The text of each generated page, by its path. */
export async function generatedPages(): Promise<Record<string, string>> {
  return {
    'docs/decisions/README.md': decisionsPage(),
    'docs/reference/compose.md': composePage(),
    'docs/reference/commands.md': commandsPage(await allCommands()),
    'docs/reference/compatibility.md': compatibilityPage(),
    'docs/reference/container-options.md': containerOptionsPage(),
    'docs/reference/daemon.md': daemonPage(),
    'docs/reference/engines.md': enginesPage(),
    'docs/reference/labels.md': labelsPage(),
    'docs/reference/limitations.md': limitationsPage(),
    'docs/reference/metrics.md': metricsPage(),
    'docs/reference/problems.md': problemsPage(),
    'docs/reference/reasons.md': reasonsPage(),
  };
}

if (process.argv[1] === import.meta.filename) {
  for (const [path, text] of Object.entries(await generatedPages())) writeFileSync(join(packageRoot(), path), text);
  // Needs a child process, so a system test compares it.
  const { openAPIDocument, openAPIPath } = await import('./api-description/openapi-document.js');
  writeFileSync(join(packageRoot(), openAPIPath), openAPIDocument());
}
