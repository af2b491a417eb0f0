import type { ServiceSpec } from '../../../model/api-types.js';
import { type Flag, type FlagValues, textFlag } from '../../base/command-line/flag.js';

/** A flag that sets one of Shoal's labels; the daemon checks its value. */
export const shoalLabelFlag = (...[name, usage, options]: Parameters<typeof textFlag>): Flag<string> => ({
  ...textFlag(name, usage, options),
  isShoalOnly: true,
});

/** Sets the labels of a feature by their flags. An empty value removes its label; that of the option `main` removes them all. */
export function applyLabelFlags<Option extends string>(
  spec: ServiceSpec,
  values: FlagValues,
  flags: Readonly<Record<Option, Flag<string>>>,
  names: Readonly<Record<Option, string>>,
  main: Option,
): void {
  const options = Object.keys(flags) as Option[];
  const given = options.filter((option) => values.get(flags[option]) !== undefined);
  if (given.length === 0) return;
  const labels = { ...spec.Labels };
  if (values.get(flags[main]) === '') for (const option of options) delete labels[names[option]];
  for (const option of given) {
    const value = values.get(flags[option]);
    if (value) labels[names[option]] = value;
    else delete labels[names[option]];
  }
  spec.Labels = labels;
}
