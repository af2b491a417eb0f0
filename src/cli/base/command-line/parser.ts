import { suggest } from '../../../model/suggestions.js';
import { CliError } from '../errors.js';
import { type Flag, FlagValues } from './flag.js';

export interface ParsedArguments {
  values: FlagValues;
  operands: string[];
  isHelp: boolean;
}

/**
 * Parses a command line like Docker (Go's pflag): `--name value`, `--name=value`, `-n value`, `-nvalue`, `-n=value`,
 * combined short flags (`-dq`), and `--` to end the flags. With `allowsMixed` flags may follow operands;
 * without, everything after the first operand is an operand (the command of `service create`).
 */
export function parseArguments(
  args: readonly string[],
  flags: readonly Flag<unknown>[],
  allowsMixed: boolean,
): ParsedArguments {
  const parsed: ParsedArguments = { values: new FlagValues(), operands: [], isHelp: false };
  const rest = [...args];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--') parsed.operands.push(...rest.splice(0));
    else if (word.startsWith('--')) parseLongFlag(word, rest, flags, parsed);
    else if (word.startsWith('-') && word !== '-') parseShortFlags(word, rest, flags, parsed);
    else if (allowsMixed) parsed.operands.push(word);
    else parsed.operands.push(word, ...rest.splice(0));
  }
  return parsed;
}

function parseLongFlag(word: string, rest: string[], flags: readonly Flag<unknown>[], parsed: ParsedArguments): void {
  const equals = word.indexOf('=');
  const name = word.slice(2, equals < 0 ? undefined : equals);
  if (name === '' || name.startsWith('-')) throw usageError(`bad flag syntax: ${word}`);
  const flag = flags.find((each) => each.name === name || each.aliases?.includes(name));
  if (flag === undefined) {
    if (name === 'help') parsed.isHelp = true;
    else throw unknownFlag(name, flags);
  } else if (equals >= 0) parsed.values.set(flag, word.slice(equals + 1));
  else if (flag.valueWhenBare !== undefined) parsed.values.set(flag, flag.valueWhenBare);
  else parsed.values.set(flag, takeValue(rest, `flag needs an argument: --${name}`));
}

function parseShortFlags(word: string, rest: string[], flags: readonly Flag<unknown>[], parsed: ParsedArguments): void {
  const letters = [...word.slice(1)];
  while (letters.length > 0) {
    const letter = letters.shift()!;
    const flag = flags.find((each) => each.short === letter);
    if (flag === undefined) {
      if (letter !== 'h') throw usageError(`unknown shorthand flag: '${letter}' in ${word}`);
      parsed.isHelp = true;
    } else if (flag.valueWhenBare !== undefined && letters[0] !== '=') parsed.values.set(flag, flag.valueWhenBare);
    else {
      // The value is the rest of the argument, with or without `=`, or the next argument.
      const attached = letters.splice(0);
      const value =
        attached.length > 0
          ? attached.join('').replace(/^=/, '')
          : takeValue(rest, `flag needs an argument: '${letter}' in ${word}`);
      parsed.values.set(flag, value);
    }
  }
}

function takeValue(rest: string[], complaint: string): string {
  const value = rest.shift();
  if (value === undefined) throw usageError(complaint);
  return value;
}

function unknownFlag(name: string, flags: readonly Flag<unknown>[]): CliError {
  const suggestions = suggest(
    name,
    flags.map((flag) => flag.name),
  ).map((each) => `--${each}`);
  return usageError(
    `unknown flag: --${name}${suggestions.length === 0 ? '' : `\nDid you mean ${suggestions.join(' or ')}?`}`,
  );
}

function usageError(message: string): CliError {
  return new CliError(message, { exitCode: 125 });
}
