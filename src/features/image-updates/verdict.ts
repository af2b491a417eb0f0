import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { ImageFindings } from './checks/findings.js';
import { followPolicyOf } from './labels.js';

export type ImageVerdictCode =
  /** Only nodes have its image. */
  | 'no-registry'
  /** The registry has not answered since the service got its image. */
  | 'unchecked'
  | 'check-failed'
  | 'up-to-date'
  /** All that is newer has been rolled back. */
  | 'rolled-back'
  | 'too-young'
  /** It would be updated, but its labels ask only for a report. */
  | 'reported'
  /** An update, a rollback, a run or a change of its volumes has to end first. */
  | 'busy'
  | 'outside-window'
  /** A backup is to begin, or has not ended. */
  | 'backing-up'
  | 'backup-failed'
  /** The update begins now. */
  | 'due';

/** What happens next to a service that follows its image, and why. Times are in milliseconds since 1970. */
export interface ImageVerdict {
  code: ImageVerdictCode;
  /** For people; it names neither the service nor the candidate, nor `changesAt_ms`. */
  message: string;
  /** The newer image that it is about. `image` is `repository:tag@digest`. */
  candidate?: { image: string; tag: string; digest: string; firstSeen_ms: number } | undefined;
  /** When it becomes another verdict although nothing else changes. */
  changesAt_ms?: number | undefined;
  /** Of `check-failed`, `rolled-back`, `reported` and `backup-failed`: since when that is so. */
  since_ms?: number | undefined;
}

/** Undefined: the service follows no image. `findings`: those of `findingsOf`, or of a question that was just asked. */
export function imageVerdictOf(
  _view: View,
  service: Service,
  _findings: ImageFindings | undefined,
  _now_ms: number,
): ImageVerdict | undefined {
  return followPolicyOf(service.Spec) && { code: 'unchecked', message: 'the registry has not been asked yet' };
}
