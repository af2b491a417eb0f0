import { labelRow } from './labels/label-row.js';
import type { Cluster } from './types.js';

/** A copy of a cluster that still runs elsewhere: it must leave that one's repositories and ACME account alone. */
export const isRehearsal = (cluster: Cluster | undefined): boolean => cluster?.IsRehearsal === true;

/** `swarm restore` sets them, and owners remove them. */
export const recoveryLabels = {
  matches: labelRow('shoal.recovery.matches', (text) => text.split(','), {
    on: 'node',
    help: 'Placement constraints that the node matches in place of a lost node',
    example: 'node.hostname==db1,node.labels.disk==ssd',
    guide: 'disaster-recovery.md',
  }),
  hold: labelRow('shoal.recovery.hold', (text) => (text === 'off' ? '' : text), {
    help: 'Prevent new tasks from starting; the value states the reason. To remove the label, you must set it to "off"',
    example: '/srv/app has no backup',
    guide: 'disaster-recovery.md',
  }),
};
