import { quoteArgument, quoteShellWord } from '../../../model/shell-words.js';
import type { Flag, FlagValues } from './flag.js';

const quote = process.platform === 'win32' ? quoteArgument : quoteShellWord;

/** The given ones of these flags for a suggested command, each after a space. */
export function repeatFlags(values: FlagValues, flags: readonly Flag<unknown>[]): string {
  return flags
    .flatMap((flag) =>
      [values.get(flag) || []]
        .flat()
        .map((value) => ` --${flag.name}${value === true ? '' : ` ${quote(String(value))}`}`),
    )
    .join('');
}
