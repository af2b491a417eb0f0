import type { NetworkAttachmentConfig, ServiceSpec } from '../types.js';

/** The networks of a service's tasks: those of the task template, or where it has none those of the deprecated field. */
export function networkAttachmentsOf(spec: ServiceSpec | null): readonly NetworkAttachmentConfig[] {
  const inTemplate = spec?.TaskTemplate?.Networks ?? [];
  return inTemplate.length > 0 ? inTemplate : (spec?.Networks ?? []);
}

export const isAttachedToHost = (spec: ServiceSpec | null): boolean =>
  networkAttachmentsOf(spec).some(({ Target }) => Target === 'host');
