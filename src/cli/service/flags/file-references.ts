import type { Config, ConfigReference, Secret, SecretReference } from '../../../model/api-types.js';
import { splitKeyValues } from '../../../model/shell-words.js';
import { encodeFilters } from '../../base/client/filter.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';

/** A secret or config to mount as a file. */
export interface FileReference {
  source: string;
  target: string;
  uid: string;
  gid: string;
  mode: number;
}

const readableByAll = 0o444;

/** Parses `--secret` or `--config`: a name, or `source=name,target=file,uid=0,gid=0,mode=0440`. Throws with the field that is wrong. */
export function parseFileReference(kind: 'secret' | 'config'): (text: string) => FileReference {
  return (text) => {
    const pairs = splitKeyValues(text);
    const reference: FileReference = { source: '', target: '', uid: '0', gid: '0', mode: readableByAll };
    if (pairs.length === 1 && pairs[0]!.value === undefined) reference.source = text;
    else for (const { key, value, field } of pairs) setField(kind, reference, key, value, field);
    if (reference.source === '') throw new Error('source is required');
    if (reference.target === '') reference.target = reference.source;
    return reference;
  };
}

function setField(kind: string, reference: FileReference, key: string, value: string | undefined, field: string): void {
  if (value === undefined) throw new Error(`invalid field '${field}' must be a key=value pair`);
  if (key === 'source' || key === 'src') reference.source = value;
  else if (key === 'target') reference.target = value;
  else if (key === 'uid') reference.uid = value;
  else if (key === 'gid') reference.gid = value;
  else if (key === 'mode') reference.mode = parseMode(value);
  else throw new Error(`invalid field in ${kind} request: ${key}`);
}

/** Parses a file mode like Go: octal with a leading 0, otherwise decimal. */
function parseMode(word: string): number {
  const octal = /^0[oO]?([0-7]{1,10})$/.exec(word);
  if (octal !== null) return Number.parseInt(octal[1]!, 8);
  if (word === '0' || /^[1-9]\d{0,9}$/.test(word)) return Number(word);
  throw new Error(`invalid mode specified: ${word}; use octal digits such as 0440`);
}

/** Looks up the IDs of secrets. Throws for missing secrets and duplicate targets. */
export async function resolveSecrets(
  context: CommandContext,
  references: readonly FileReference[],
): Promise<SecretReference[]> {
  const ids = await resolveIDs(context, 'secret', references);
  return references.map((each) => ({
    File: createFileTarget(each),
    SecretID: ids.get(each.source)!,
    SecretName: each.source,
  }));
}

/** Looks up the IDs of configs. Throws for missing configs and duplicate targets. */
export async function resolveConfigs(
  context: CommandContext,
  references: readonly FileReference[],
): Promise<ConfigReference[]> {
  const ids = await resolveIDs(context, 'config', references);
  return references.map((each) => ({
    File: createFileTarget(each),
    ConfigID: ids.get(each.source)!,
    ConfigName: each.source,
  }));
}

export async function getConfigID(context: CommandContext, name: string): Promise<string> {
  const [resolved] = await resolveConfigs(context, [parseFileReference('config')(name)]);
  return resolved?.ConfigID ?? '';
}

function createFileTarget({ target, uid, gid, mode }: FileReference) {
  return { Name: target, UID: uid, GID: gid, Mode: mode };
}

async function resolveIDs(
  context: CommandContext,
  kind: 'secret' | 'config',
  references: readonly FileReference[],
): Promise<Map<string, string>> {
  if (references.length === 0) return new Map();
  const targets = new Set<string>();
  for (const { source, target } of references) {
    if (targets.has(target)) throw new CliError(`duplicate ${kind} target for ${source} not allowed`);
    targets.add(target);
  }
  const filters = encodeFilters(references.map(({ source }) => ['name', source]));
  const found = await context.client.get<(Secret | Config)[]>(`/${kind}s`, { query: { filters } });
  // The filter matches prefixes, so compare the whole name.
  const ids = new Map(found.map((each) => [each.Spec?.Name ?? '', each.ID ?? '']));
  for (const { source } of references) if (!ids.has(source)) throw new CliError(`${kind} not found: ${source}`);
  return ids;
}
