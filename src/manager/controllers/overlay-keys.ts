import { isEncrypted } from '../../model/network/encrypted-networks.js';
import type { Random } from '../../model/random.js';
import type { DataPathKey } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { Controller } from './controller.js';
import { transactionsOf } from './controller.js';

/** As in Docker. */
export const keyRotation_ms = 12 * 3_600_000;
/** The output length of SHA-256, with which the nodes' keys are derived from it. */
const key_bytes = 32;
/** The previous key, for packets in flight; the current one; and the next one, so that nodes accept packets of a node that switches first. */
const generations_max = 3;

/** Creates and rotates the keys of encrypted networks. */
export const overlayKeysController: Controller = {
  name: 'overlay-keys',
  isPeriodic: true,
  concerns: ({ kind }) => kind === 'Cluster' || kind === 'Network',
  plan(view, now, random) {
    const cluster = view.cluster();
    if (cluster === undefined) return { transactions: [] };
    const DataPathKeys = nextKeys(view, now, random);
    if (DataPathKeys === undefined) return { transactions: [], wakeAt: nextRotationAt(view, now) };
    const generations = DataPathKeys.map(({ Generation }) => Generation);
    return {
      transactions: transactionsOf('networks', now, [updateIfUnchanged('Cluster', { ...cluster, DataPathKeys })]),
      outcome: { message: 'overlay encryption keys rotated', details: { generations } },
    };
  },
};

/** The keys that the cluster needs from `now` (milliseconds since 1970) on; undefined if they need not change. */
export function nextKeys(view: View, now: number, random: Random): DataPathKey[] | undefined {
  const keys = view.cluster()?.DataPathKeys ?? [];
  if (![...view.list('Network')].some(isEncrypted)) return keys.length > 0 ? [] : undefined;
  const newest = keys.at(-1);
  if (newest === undefined) return [newKey(1, now, random), newKey(2, now, random)];
  if (now < rotationTime(newest, now)) return undefined;
  return [...keys.slice(1 - generations_max), newKey(newest.Generation + 1, now, random)];
}

/** When the next rotation is due; undefined while there are no keys. */
export function nextRotationAt(view: View, now: number): number | undefined {
  const newest = view.cluster()?.DataPathKeys.at(-1);
  return newest && rotationTime(newest, now);
}

/** A creation time far in the future comes from a wrong clock, so such a key is rotated at once. */
function rotationTime({ CreatedAt }: DataPathKey, now: number): number {
  const created = Date.parse(CreatedAt);
  return Math.abs(created - now) < keyRotation_ms ? created + keyRotation_ms : now;
}

function newKey(Generation: number, now: number, random: Random): DataPathKey {
  const Key = Buffer.from(Array.from({ length: key_bytes }, () => random.below(256)));
  return { Generation, Key, CreatedAt: new Date(now).toISOString() };
}
