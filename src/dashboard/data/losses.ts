import type { FactsOf } from '../../model/reasons/reasons.js';
import { acceptedLossesHeader } from '../../model/volume/data-loss.js';
import { ApiError } from './api.js';

/** Something that a change would lose, and for which the daemon refuses it. */
export type Loss = FactsOf<'data-at-risk'>;

export const lossesOf = (error: unknown): Loss[] =>
  (error instanceof ApiError ? error.reasons : []).flatMap(({ Code, Facts }) =>
    Code === 'data-at-risk' ? (Facts as Loss) : [],
  );

/** The headers of a request that accepts these losses, and no others. */
export const accepting = (losses: readonly Loss[]): Record<string, string> =>
  losses.length > 0 ? { [acceptedLossesHeader]: losses.map(({ id }) => id).join(',') } : {};

/** Makes a dry run as if its losses were accepted, so that the user sees them beside the rest. */
export async function tryWithLosses<T>(
  dryRun: (headers: Record<string, string>) => Promise<T>,
  losses: readonly Loss[] = [],
): Promise<{ result: T; losses: readonly Loss[] }> {
  try {
    return { result: await dryRun(accepting(losses)), losses };
  } catch (error) {
    const more = lossesOf(error).filter(({ id }) => !losses.some((known) => known.id === id));
    if (more.length === 0) throw error;
    return tryWithLosses(dryRun, [...losses, ...more]);
  }
}
