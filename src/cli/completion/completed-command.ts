import { type DockerCommand, operandWords } from '../base/command-line/command.js';
import type { Flag, NamedObject, ValueSource } from '../base/command-line/flag.js';

/** What a shell offers for a flag's value or for an operand. */
export interface CompletedValue {
  /** For people: `NODE`, `string`. */
  readonly title: string;
  readonly words: readonly string[];
  readonly source?: 'file' | 'directory' | NamedObject | undefined;
  /** The word goes on after this: `web=6`, `web:/etc`. In place of a word with a colon, a local file may be given. */
  readonly suffix: '' | '=' | ':';
}

export interface CompletedOption {
  /** `--env`, `-e` */
  readonly names: readonly string[];
  readonly description: string;
  /** Undefined: it takes none. */
  readonly value?: CompletedValue | undefined;
  readonly isList: boolean;
}

/** A command or a group of commands, as completion scripts need it. */
export interface CompletedCommand {
  /** All ways to type it, without the program's name: `service ls`, `service list`. */
  readonly paths: readonly string[];
  readonly commands: readonly { readonly names: readonly string[]; readonly description: string }[];
  readonly options: readonly CompletedOption[];
  readonly operands: readonly CompletedValue[];
  /** The last operand may be repeated. */
  readonly isLastRepeated: boolean;
  /** What follows the first operand belongs to another program. */
  readonly optionsFirst: boolean;
}

export function completedCommand(command: DockerCommand): CompletedCommand {
  const [, ...path] = command.path.split(' ');
  const group = path.slice(0, -1).map((name) => `${name} `);
  const isGroup = command.visibleCommands.length > 0;
  // `create` names something that is not there yet.
  const operands = isGroup ? [] : operandsOf(command.operandsUsage, command.name() === 'create');
  const takesShortNames = command.flags.some(({ name }) => name === 'project-name');
  return {
    paths: path.length === 0 ? [''] : [command.name(), ...command.aliases()].map((name) => group.join('') + name),
    commands: command.visibleCommands.map((each) => ({
      names: [each.name(), ...each.aliases()],
      description: each.description(),
    })),
    options: [...command.flags.map(completedOption), helpOption],
    operands: operands.map(({ value }) =>
      value.source === 'service' && takesShortNames ? { ...value, source: 'project-service' } : value,
    ),
    isLastRepeated: operands.at(-1)?.isRepeated ?? false,
    optionsFirst: command.optionsFirst,
  };
}

const helpOption: CompletedOption = { names: ['--help', '-h'], description: 'Print usage', isList: false };

function completedOption(flag: Flag<unknown>): CompletedOption {
  const names = [`--${flag.name}`, ...(flag.short === undefined ? [] : [`-${flag.short}`])];
  const [description = ''] = flag.usage.split('\n');
  const value =
    flag.valueWhenBare === undefined ? { title: flag.kind, ...valuesOf(flag.values), suffix: '' as const } : undefined;
  return { names, description: description.trim().replace(/:$/, ''), value, isList: flag.isList ?? false };
}

function valuesOf(source: ValueSource | undefined): Pick<CompletedValue, 'words' | 'source'> {
  return typeof source === 'object' ? { words: source } : { words: [], source };
}

const sources: Readonly<Record<string, CompletedValue['source']>> = {
  CONFIG: 'config',
  CONTEXT: 'context',
  NETWORK: 'network',
  NODE: 'node',
  RECEIVER: 'receiver',
  SECRET: 'secret',
  SERVICE: 'service',
  'SERVICE.SLOT': 'replica',
  'SERVICE.SLOT:PATH': 'replica',
  STACK: 'stack',
  TOKEN: 'token',
  VOLUME: 'volume',
  FILE: 'file',
  file: 'file',
  DIRECTORY: 'directory',
};

/** The operands of a usage line: `[OPTIONS] self|NODE [NODE...]`. */
function operandsOf(usage: string, isFirstNew: boolean): { value: CompletedValue; isRepeated: boolean }[] {
  const operands: { value: CompletedValue; isRepeated: boolean }[] = [];
  for (const word of operandWords(usage)) {
    const title = word.replace(/[[\]()]|\.\.\./g, '');
    const isRepeated = word.includes('...');
    const before = operands.at(-1);
    if (isRepeated && before?.value.title.endsWith(title)) before.isRepeated = true;
    else operands.push({ value: operandValue(title, isFirstNew && operands.length === 0), isRepeated });
  }
  return operands;
}

function operandValue(title: string, isNew: boolean): CompletedValue {
  const alternatives = title.replace(/=.*/, '').split('|');
  return {
    title,
    words: alternatives.filter((each) => /^[a-z]+$/.test(each) && sources[each] === undefined),
    source: isNew ? undefined : alternatives.map((each) => sources[each]).find((each) => each !== undefined),
    suffix: title.includes('=') ? '=' : title.includes(':PATH') ? ':' : '',
  };
}
