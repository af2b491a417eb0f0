import { tryParseJSON } from '../text.js';

/**
 * Holds imported services back: at first no node satisfies it. Their owner removes it from a service, or gives the label to a node, which then may run all of
 * them.
 */
export const importHoldConstraint = 'node.labels.takeover==done';

/** What a takeover remembers of a service, as JSON. With `hosts`, its constraints keep it off the nodes where the other cluster may run it. */
export const takeoverLabel = 'shoal.takeover';

/** Whether a takeover limits the hosts of the service with these labels. A label that is not as a takeover writes it limits nothing. */
export function hasTakeoverLimit(labels: Readonly<Record<string, string>>): boolean {
  return Array.isArray((tryParseJSON(labels[takeoverLabel]) as { hosts?: unknown } | null | undefined)?.hosts);
}
