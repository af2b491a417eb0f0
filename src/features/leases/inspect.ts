import { section } from '../../cli/base/output/section.js';
import type { Service } from '../../model/api-types.js';
import { leaseByLabels_ms } from '../../model/service/lease-labels.js';
import { formatDuration } from '../../model/units.js';

export function describeLease({ Spec }: Service): string[] {
  const lease_ms = leaseByLabels_ms(Spec?.Labels ?? {});
  return lease_ms === undefined ? [] : section('At most one:', [`Lease:\t\t${formatDuration(lease_ms * 1e6)}`]);
}
