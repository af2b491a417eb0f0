import { buffer } from 'node:stream/consumers';
import type { Config, Secret } from '../../model/api-types.js';
import type { MessageName } from '../../model/encoding/codec.js';
import { fileErrorMessage } from '../../model/text-files.js';
import { objectPath } from '../base/client/client.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { commandForEach } from '../base/command-line/command.js';
import { listFlag, textFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { inspectFormatFlag, inspectObjects, prettyFlag } from '../base/output/inspect.js';
import { labelColumns, labelLines, parseLabel } from '../base/output/labels.js';
import { type Column, formatList, type ListFormat, listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { compareNames } from '../base/output/name-order.js';
import { ago, formatTime } from '../base/output/units.js';

// The commands for secrets and configs differ only in the visible fields.

type SecretOrConfig = Secret & Config;

export const templateDriverFlag = textFlag('template-driver', 'Template driver');
export const labelFlag = (usage: string) => listFlag('label', usage, parseLabel, { short: 'l' });

/** Reads a file, or standard input for `-`. */
export async function readContent(context: CommandContext, path: string): Promise<Buffer> {
  const content = await readInput(context, path);
  if (content.length === 0) throw new CliError(`error reading from ${path}: data is empty`);
  return content;
}

async function readInput(context: CommandContext, path: string): Promise<Buffer> {
  if (path !== '-') {
    return context.readFile(path).catch((thrown: unknown) => {
      throw new CliError(`error reading content from ${JSON.stringify(path)}: ${fileErrorMessage(path, thrown)}`);
    });
  }
  return buffer(context.input);
}

interface Row {
  object: SecretOrConfig;
  now_ms: number;
}

const columns: readonly Column<Row>[] = [
  { name: 'ID', header: 'ID', value: ({ object }) => object.ID ?? '' },
  { name: 'Name', header: 'NAME', value: ({ object }) => object.Spec?.Name ?? '' },
  { name: 'CreatedAt', header: 'CREATED', value: ({ object, now_ms }) => ago(object.CreatedAt, now_ms) },
  { name: 'UpdatedAt', header: 'UPDATED', value: ({ object, now_ms }) => ago(object.UpdatedAt, now_ms) },
  ...labelColumns<Row>(({ object }) => object.Spec?.Labels),
];
const driverColumn: Column<Row> = {
  name: 'Driver',
  header: 'DRIVER',
  value: ({ object }) => object.Spec?.Driver?.Name ?? '',
};

export function createLsCommand(kind: 'secret' | 'config'): CommandSpec {
  const listing: ListFormat<Row> = {
    table:
      kind === 'secret' ? ['ID', 'Name', 'Driver', 'CreatedAt', 'UpdatedAt'] : ['ID', 'Name', 'CreatedAt', 'UpdatedAt'],
    id: ({ object }) => object.ID ?? '',
    columns: kind === 'secret' ? [...columns, driverColumn] : columns,
  };
  return {
    usage: '[OPTIONS]',
    flags: [filterFlag, listFormatFlag, quietFlag],
    async run(context, values) {
      const query = { filters: encodeFilters(values.get(filterFlag) ?? []) };
      const objects = await context.client.get<SecretOrConfig[]>(`/${kind}s`, { query });
      const rows = objects
        .map((object) => ({ object, now_ms: context.clock.now() }))
        .sort((a, b) => compareNames(a.object.Spec?.Name ?? '', b.object.Spec?.Name ?? ''));
      context.out.write(await formatList(listing, rows, values));
    },
  };
}

export function createInspectCommand(kind: 'secret' | 'config', message: MessageName): CommandSpec {
  return {
    usage: `[OPTIONS] ${kind.toUpperCase()} [${kind.toUpperCase()}...]`,
    flags: [inspectFormatFlag, prettyFlag],
    run: (context, values, references) =>
      inspectObjects<SecretOrConfig>(context, values, references, {
        message,
        get: (reference) => context.client.get<SecretOrConfig>(objectPath(`${kind}s`, reference)),
        pretty: (object) => describe(object, kind),
      }),
  };
}

function describe(object: SecretOrConfig, kind: 'secret' | 'config'): string {
  const lines = [`ID:\t\t\t${object.ID ?? ''}`, `Name:\t\t\t${object.Spec?.Name ?? ''}`];
  lines.push(...labelLines('Labels:', object.Spec?.Labels));
  if (object.Spec?.Driver?.Name) lines.push(`Driver:\t\t\t${object.Spec.Driver.Name}`);
  lines.push(
    `Created at:            \t${formatTime(object.CreatedAt)}`,
    `Updated at:            \t${formatTime(object.UpdatedAt)}`,
  );
  if (kind === 'config') lines.push('Data:', Buffer.from(object.Spec?.Data ?? '', 'base64').toString('utf8'));
  return `${lines.join('\n')}\n`;
}

export function createRmCommand(kind: 'secret' | 'config'): CommandSpec {
  return commandForEach(kind.toUpperCase(), ({ client }, name) => client.delete(objectPath(`${kind}s`, name)));
}
