import { type FeatureStatus, newProblem } from '../../manager/status/judgement.js';
import type { Problem } from '../../model/status/report.js';
import type { Receiver } from '../../model/types.js';
import { shortTime } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import type {} from './problem-codes.js';

/** A restart of the receiver is over sooner. */
const patience_ms = 60_000;

export const notificationsStatus: FeatureStatus = {
  problems: (view, now_ms) => [...(view.all ?? view).list('Receiver')].flatMap((one) => failureOf(one, view, now_ms)),
  metrics: {
    shoal_receiver_failing: {
      type: 'gauge',
      help: 'Whether the last attempt to reach a notification receiver failed, by its ID',
      labels: ['receiver'],
      openLabels: ['receiver'],
      read(view) {
        const all = view.all ?? view;
        return [...all.list('Receiver')].map(({ ID }) => [
          all.get('Delivery', ID)?.FailingSince ? 1 : 0,
          { receiver: ID }, // not only administrators read metrics
        ]);
      },
    },
  },
};

/** Everybody learns that one fails, and those who may see receivers learn which, and why. */
function failureOf({ ID, Spec }: Receiver, view: View, now_ms: number): Problem[] {
  const since = (view.all ?? view).get('Delivery', ID)?.FailingSince;
  if (!since || now_ms - Date.parse(since) < patience_ms) return [];
  const name = view.get('Receiver', ID)?.Spec?.Name;
  const cause = view.get('Delivery', ID)?.Err;
  return [
    newProblem('receiver-failing', ID, {
      Severity: 'warning',
      Message: `${Spec?.Format === 'heartbeat' ? 'Heartbeats' : 'Notifications'} do not reach ${name ?? 'a receiver'}`,
      Details: `Since ${shortTime(since)}${cause ? `: ${cause}` : ''}`,
      Remedy: name
        ? 'The leader keeps retrying. Check that the receiver works, and that the managers can reach its URL:'
        : 'The leader keeps retrying. An administrator can see which receiver fails, and why.',
      ...(name && { Command: `shoal notify test ${name}` }),
      Facts: { ...(name && { receiver: name }), receiverID: ID, since },
    }),
  ];
}
