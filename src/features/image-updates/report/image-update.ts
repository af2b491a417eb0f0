import { complete } from '../../../model/encoding/codec.js';
import type { ImageUpdate, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { findingsOf, type ImageFindings } from '../checks/findings.js';
import { imageVerdictOf } from '../verdict.js';

const timeOf = (time_ms: number | undefined) => (time_ms === undefined ? '' : new Date(time_ms).toISOString());

/** The service as clients get it. */
export function withImageUpdate(service: Service, view: View, now_ms: number): Service {
  const ImageUpdate = imageUpdateOf(view, service, findingsOf(view, service), now_ms);
  return ImageUpdate ? { ...service, ImageUpdate } : service;
}

/** The verdict on a service as clients get it. Null: it follows no image. */
export function imageUpdateOf(
  view: View,
  service: Service,
  findings: ImageFindings | undefined,
  now_ms: number,
): ImageUpdate | null {
  const verdict = imageVerdictOf(view, service, findings, now_ms);
  if (verdict === undefined) return null;
  const { tag, digest } = findings?.present ?? {};
  return complete('ImageUpdate', {
    State: verdict.code,
    Message: verdict.message,
    Image: findings
      ? `${findings.repository}:${tag}${digest && `@${digest}`}`
      : (service.Spec?.TaskTemplate?.ContainerSpec?.Image ?? ''),
    Newer: verdict.candidate?.image ?? '',
    NewerSince: timeOf(verdict.candidate?.firstSeen_ms),
    Until: timeOf(verdict.changesAt_ms),
    CheckedAt: timeOf(findings?.answered_ms),
  });
}
