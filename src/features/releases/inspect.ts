import { section } from '../../cli/base/output/section.js';
import type { Service } from '../../model/api-types.js';
import { countOf } from '../../model/wording.js';

export function describeReleaseWatch({ WatchedUntil }: Service, now_ms: number): string[] {
  if (!WatchedUntil) return [];
  const minutes = Math.max(1, Math.ceil((Date.parse(WatchedUntil) - now_ms) / 60_000));
  return section('Release:', [`State:\t\tbeing watched for failures (${countOf(minutes, 'minute')} left)`]);
}
