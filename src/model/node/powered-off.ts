import { labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';
import type { Node } from '../types.js';

const example = '2030-01-31T12:00:00.000Z';

const outageTime = expecting(`the time that "shoal status" shows, such as ${example}`, (text) =>
  new Date(text).toISOString() === text ? text : undefined,
);

/**
 * It names a time, so that a label which stays on the node says nothing about its next outage. It needs no feature level: managers that do not know it
 * do not wait either, and the node that is lost may be the manager that keeps the level from rising.
 */
export const poweredOffLabel = labelRow('shoal.powered-off', outageTime, {
  on: 'node',
  help: 'Confirm that the node, which has been down since the given time, is powered off, so that its tasks with shared or replicated data may start elsewhere',
  example,
  guide: 'failover.md#confirm-that-a-node-is-off',
});

/** The value of the label for the node's present outage. */
export function outageOf({ SilentAt = '', Returns, CreatedAt }: Node): string {
  return new Date(Math.max(...[SilentAt, Returns?.At, CreatedAt].map((at) => Date.parse(at ?? '') || 0))).toISOString();
}

export function isPoweredOff({ Spec, Returns }: Node): boolean {
  return Date.parse(poweredOffLabel.read(Spec?.Labels) ?? '') >= (Date.parse(Returns?.At ?? '') || 0);
}
