import { homedir } from 'node:os';
import { sep } from 'node:path';
import { capital } from '../../model/text.js';
import { DockerCommand } from '../base/command-line/command.js';
import type { Flag } from '../base/command-line/flag.js';
import { exitCodes } from '../base/errors.js';
import { type CommandExample, examplesOfCommand } from '../help/examples.js';
import { commandsByTopic, flagsByName, flagsByTopic, type HelpSection } from '../help/sections.js';
import type { Documentation, DocumentedTable } from './documentation.js';
import { bold, italic, literal, macro, paragraph, prose, verbatim } from './roff.js';

export interface ManualOptions {
  version: string;
  /** Of the pages: YYYY-MM-DD. */
  date: string;
  documentation: Documentation;
}

/** The man pages of the commands, by file name: `shoal-service-create.1`. `commands` begins with the program itself. */
export function manualPages(commands: readonly DockerCommand[], options: ManualOptions): Map<string, string> {
  return new Map(commands.map((command) => [`${pageName(command)}.1`, manualPage(command, options)]));
}

const pageName = (command: DockerCommand) => command.path.replaceAll(' ', '-');

function manualPage(command: DockerCommand, { version, date, documentation }: ManualOptions): string {
  const isProgram = command.parent === null;
  const name = pageName(command);
  const { environment, files } = documentation;
  const parts = [
    macro('TH', name.toUpperCase(), '1', date, `Shoal ${version}`, 'Shoal'),
    section('Name', paragraph(`${literal(name)} \\- ${prose(command.description())}`)),
    section('Synopsis', synopsis(command)),
    section('Description', description(command)),
    commandList(command),
    flagList(command),
    exampleList(examplesOfCommand(command.path)),
    section('Exit status', exitCodes.map(([code, meaning]) => item(bold(String(code)), prose(meaning))).join('\n')),
    isProgram ? section('Environment', definitions(environment)) : '',
    isProgram ? section('Files', definitions(files)) : '',
    section('See also', paragraph(seeAlso(command).join(', '))),
  ];
  return `${parts.filter((part) => part !== '').join('\n')}\n`;
}

const section = (title: string, content: string) => `${macro('SH', title.toUpperCase())}\n${content}`;

/** An entry of a list: a term, and what it means below it. */
const item = (term: string, meaning: string) => `.TP\n${term}\n${paragraph(meaning)}`;

function synopsis(command: DockerCommand): string {
  return paragraph(`${bold(command.path)} ${literal(command.operandsUsage)}`);
}

function description(command: DockerCommand): string {
  const sentences = [`${prose(command.description())}.`];
  const group = command.path.slice(0, -command.name().length);
  const aliases = command.aliases().map((alias) => bold(group + alias));
  if (aliases.length > 0) sentences.push(`${aliases.join(' and ')} ${aliases.length === 1 ? 'does' : 'do'} the same.`);
  if (command.isShoalOnly) sentences.push('Docker does not have this command.');
  return paragraph(sentences.join(' '));
}

function subsections<T>(topics: readonly HelpSection<T>[] | undefined, format: (item: T) => string) {
  return topics?.flatMap(({ title, items }) => [macro('SS', title), ...items.map(format)]);
}

function commandList(group: DockerCommand): string {
  if (group.visibleCommands.length === 0) return '';
  const commandItem = (command: DockerCommand) => item(reference(command.path), `${prose(command.description())}.`);
  const items = subsections(commandsByTopic(group), commandItem) ?? group.visibleCommands.map(commandItem);
  return section('Commands', items.join('\n'));
}

function flagList(command: DockerCommand): string {
  const help: Flag<unknown> = { name: 'help', short: 'h', kind: '', usage: 'Print usage', parse: String };
  const items = subsections(flagsByTopic(command), flagItem) ?? flagsByName(command).map(flagItem);
  return section('Options', [flagItem(help), ...items].join('\n'));
}

function flagItem({ name, short, kind, usage, shoalUsage, defaultText, isShoalOnly }: Flag<unknown>): string {
  const names = [...(short === undefined ? [] : [bold(`-${short}`)]), bold(`--${name}`)].join(', ');
  const term = kind === '' ? names : `${names} ${italic(kind)}`;
  // Some describe their values in lines of their own.
  const lines = usage.split('\n').map((line) => paragraph(prose(line)));
  const also = [
    ...(defaultText === undefined ? [] : [`Default: ${bold(withoutHome(defaultText.replace(/^"(.*)"$/, '$1')))}.`]),
    ...(shoalUsage === undefined ? [] : [`Beyond Docker: ${prose(shoalUsage)}.`]),
    ...(isShoalOnly ? ['Docker does not have this option.'] : []),
  ];
  return ['.TP', term, [...lines, ...also.map(paragraph)].join('\n.br\n')].join('\n');
}

/** Pages are read by others than who made them. */
const withoutHome = (path: string) => path.replace(homedir(), '~').replaceAll(sep, '/');

function exampleList(examples: readonly CommandExample[]): string {
  if (examples.length === 0) return '';
  const blocks = examples.map(({ line, comment }) =>
    [paragraph(`${prose(comment)}:`), '.RS 4', verbatim(line), '.RE'].join('\n'),
  );
  return section('Examples', blocks.join('\n.PP\n'));
}

const definitions = (table: DocumentedTable) =>
  table.map(({ term, meaning }) => item(markup(term), `${markup(capital(meaning))}.`)).join('\n');

/** Roff of a page's text: code is bold, links are their text. */
function markup(text: string): string {
  return text
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .replaceAll('**', '')
    .split('`')
    .map((part, at) => (at % 2 === 1 ? bold(part) : prose(part)))
    .join('');
}

const reference = (path: string) => `${bold(path.replaceAll(' ', '-'))}(1)`;

/** The group of a command and its neighbours; for a group, what is above it. */
function seeAlso(command: DockerCommand): string[] {
  const { parent } = command;
  if (!(parent instanceof DockerCommand)) return [`${bold('docker')}(1)`, `${bold('dockerd')}(8)`];
  const neighbours =
    parent.parent === null ? [] : parent.visibleCommands.filter((each) => each.name() !== command.name());
  return [parent.path, ...neighbours.map(({ path }) => path)].map(reference);
}
