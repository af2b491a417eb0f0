import type { ServiceSpec } from '../../../model/api-types.js';
import { messageOf } from '../../../model/errors.js';
import { formatItems, parseList, splitPair } from '../../../model/labels/label-values.js';
import {
  type ContainerOption,
  containerOptions,
  optionLabel,
} from '../../../model/service/container-options/container-options.js';
import { fileErrorMessage } from '../../../model/text-files.js';
import { booleanFlag, type Flag, type FlagValues, listFlag, valueFlag } from '../../base/command-line/flag.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { addedItems, type ListFlags, removedItems } from './list-flags.js';

// Flags for the container options that travel as labels of the service: one for each entry of the table `containerOptions`.

/** The value as the label has it; '' removes the option. */
type OptionFlag =
  | { option: ContainerOption; single: Flag<string>; list?: never }
  | { option: ContainerOption; single?: never; list: ListFlags<string> };

const securityLabel = optionLabel('security_opt');
const devicesLabel = optionLabel('devices');
const deviceRulesLabel = optionLabel('device_cgroup_rules');
/** Entries `name=value`, whose names may contain colons. */
const pairLabels: readonly string[] = [optionLabel('annotations'), optionLabel('storage_opt')];

const optionFlags: readonly OptionFlag[] = containerOptions.map((option) => {
  const { flag, kind, usage, isList, label } = option;
  const own = <T>(made: Flag<T>): Flag<T> => ({ ...made, isShoalOnly: true });
  if (isList) {
    const check = (text: string) => {
      // A seccomp profile is read from its file first.
      if (label !== securityLabel) option.parse(formatItems([text]));
      return text;
    };
    const remove = `Remove what --${flag} or --${flag}-add has set, by its first part`;
    const list = {
      create: own(listFlag(flag, usage, check)),
      add: own(listFlag(`${flag}-add`, usage, check)),
      remove: own(listFlag(`${flag}-rm`, remove, (text) => text)),
    };
    return { option, list };
  }
  if (kind === '') {
    const { parse, ...shown } = booleanFlag(flag, usage);
    return { option, single: own({ ...shown, parse: (text) => (parse(text, undefined) ? 'true' : '') }) };
  }
  const check = (text: string) => {
    if (text !== '') option.parse(text);
    return text;
  };
  return { option, single: own(valueFlag(flag, kind, usage, check)) };
});

export const createOptionFlags: readonly Flag<unknown>[] = optionFlags.map(
  ({ single, list }): Flag<unknown> => single ?? list.create,
);
export const updateOptionFlags: readonly Flag<unknown>[] = optionFlags.flatMap(({ single, list }): Flag<unknown>[] =>
  single === undefined ? [list.add, list.remove] : [single],
);

/** Sets and removes the labels of the options that have flags; the others stay. */
export async function applyContainerOptions(
  context: CommandContext,
  spec: ServiceSpec,
  values: FlagValues,
): Promise<void> {
  const labels = { ...spec.Labels };
  for (const { option, single, list } of optionFlags) {
    const { label } = option;
    let text = single && values.get(single);
    if (list !== undefined) {
      const [added, removed] = [addedItems(values, list), removedItems(values, list)];
      if (added.length + removed.length === 0) continue;
      const before = labels[label] === undefined ? [] : parseList(labels[label]);
      const items = label === securityLabel ? await readProfiles(context, added) : added;
      text = mergeOptionItems(label, before, removed, items);
    }
    if (text === undefined) continue;
    if (text === '') delete labels[label];
    else labels[label] = text;
  }
  spec.Labels = labels;
}

/** What identifies an entry: the device of `/dev/sda:10mb`, the name of `size=10g`, all of a device rule or of a CDI device (`nvidia.com/gpu=0`). */
function keyIn(label: string, item: string): string {
  if (label === deviceRulesLabel || (label === devicesLabel && !item.startsWith('/'))) return item;
  if (pairLabels.includes(label)) return splitPair(item)[0];
  if (label === securityLabel) return /^(?:label[=:])?[^=:]*/s.exec(item)![0];
  return item.split(':', 1)[0]!;
}

function mergeOptionItems(
  label: string,
  before: readonly string[],
  removed: readonly string[],
  added: readonly string[],
): string {
  const keyOf = (item: string) => keyIn(label, item);
  const replaced = new Set([...removed, ...added.map(keyOf)]);
  const kept = before.filter((item) => !replaced.has(item) && !replaced.has(keyOf(item)));
  const items = [...kept, ...new Set(added)];
  return items.length === 0 ? '' : formatItems(items);
}

/** Replaces the files that `seccomp=FILE` names by their content: nodes have no such file. */
function readProfiles(context: CommandContext, options: readonly string[]): Promise<string[]> {
  return Promise.all(
    options.map(async (option) => {
      const [, path] = /^seccomp[=:](?!unconfined$|builtin$|\s*\{)(.+)$/s.exec(option) ?? [];
      if (path === undefined) return option;
      const content = await context.readFile(path).catch((thrown: unknown) => {
        throw new CliError(`opening seccomp profile (${path}) failed: ${fileErrorMessage(path, thrown)}`);
      });
      try {
        return `seccomp=${JSON.stringify(JSON.parse(content.toString('utf8')))}`;
      } catch (thrown) {
        throw new CliError(`compacting json for seccomp profile (${path}) failed: ${messageOf(thrown)}`);
      }
    }),
  );
}
