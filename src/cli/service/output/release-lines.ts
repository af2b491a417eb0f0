import type { Rollout } from '../../../model/status/rollout.js';
import { oneLine } from '../../base/output/table.js';

/** For the end of a command that has failed. */
export const outcomeLines = (rollouts: readonly Rollout[]): string[] =>
  rollouts.flatMap(({ Release }) => Release?.Outcome ?? []).map(oneLine);

/** For the end of a command that has succeeded. */
export function watchLine(rollouts: readonly Rollout[]): string | undefined {
  const names = rollouts.filter(({ Release }) => Release?.IsWatched).map(({ Name }) => Name);
  if (names.length === 0) return undefined;
  return `The release of ${names.join(', ')} is still being watched for some minutes. To check it: shoal status`;
}
