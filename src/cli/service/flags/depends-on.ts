import type { ServiceSpec } from '../../../model/api-types.js';
import { dependsOnLabel, parseDependencies } from '../../../model/service/depends-on.js';
import { type Flag, type FlagValues, valueFlag } from '../../base/command-line/flag.js';

/** `--depends-on db:healthy`, also repeated, or with commas. An empty value removes all. */
export const dependsOnFlag: Flag<string> = {
  ...valueFlag(
    'depends-on',
    'service:condition',
    'Start only once another service is "started", "healthy" or "completed"; with ":restart", restart after its updates',
    (text, before: string | undefined) => {
      const all = text === '' ? '' : [before, text].filter(Boolean).join(',');
      if (all !== '') parseDependencies(all);
      return all;
    },
  ),
  isShoalOnly: true,
};

export function applyDependencies(spec: ServiceSpec, values: FlagValues): void {
  const text = values.get(dependsOnFlag);
  if (text === undefined) return;
  const { [dependsOnLabel]: _, ...others } = spec.Labels ?? {};
  spec.Labels = text === '' ? others : { ...others, [dependsOnLabel]: text };
}
