import { quoteForPlatform } from '../../../model/shell-words.js';
import type { Flag, FlagValues } from './flag.js';

/** The given ones of these flags for a suggested command, each after a space. */
export function repeatFlags(values: FlagValues, flags: readonly Flag<unknown>[]): string {
  return flags
    .flatMap((flag) =>
      [values.get(flag) || []]
        .flat()
        .map((value) => ` --${flag.name}${value === true ? '' : ` ${quoteForPlatform(String(value))}`}`),
    )
    .join('');
}
