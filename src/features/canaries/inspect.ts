import { section } from '../../cli/base/output/section.js';
import { ago } from '../../cli/base/output/units.js';
import type { Service } from '../../model/api-types.js';
import { describeCanaryRequests } from '../../model/service/canary-status.js';

export function describeCanaries({ CanaryStatus: status }: Service, now_ms: number): string[] {
  if (!status) return [];
  const requests = describeCanaryRequests(status);
  return section('Canaries:', [
    `State:\t\t${status.State}`,
    ...(status.ObservedSince ? [`Started:\t${ago(status.ObservedSince, now_ms)}`] : []),
    ...(status.Share ? [`Share:\t\t${status.Share}%`] : []),
    `Requests:\t${requests}`,
    ...(status.Message && status.Message !== requests ? [`Message:\t${status.Message}`] : []),
  ]);
}
