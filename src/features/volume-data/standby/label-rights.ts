import type { Caller } from '../../../api/access/caller.js';
import { authorizeMounts } from '../../../api/access/volume-rules.js';
import type { ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { failoverLabels } from '../failover/labels.js';
import { volumeDataLabels } from '../labels.js';

const { copies, interval, maxPause } = volumeDataLabels;
const rows = [copies, interval, maxPause, ...Object.values(failoverLabels)];

/** For a caller who is limited to stacks: these labels act on all who mount the service's volumes, so none of those may be lent. Throws `forbidden`. */
export function authorizeCopyLabels(
  caller: Caller,
  view: View,
  before: ServiceSpec | null | undefined,
  after: ServiceSpec,
): void {
  const isSet = ({ name }: { name: string }) => name in after.Labels && after.Labels[name] !== before?.Labels[name];
  if (caller.stack !== '' && rows.some(isSet)) authorizeMounts(caller, view, undefined, after);
}
