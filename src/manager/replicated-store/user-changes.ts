import type protobuf from 'protobufjs';
import { scaleLabels } from '../../features/autoscaling/labels.js';
import { canaryLabels } from '../../features/canaries/labels.js';
import { scheduleLabels } from '../../features/schedules/labels.js';
import { type MessageName, messageType } from '../../model/encoding/codec.js';
import { newestField } from '../../model/encoding/field-levels.js';
import { copyUnknownFields } from '../../model/encoding/unknown-fields.js';
import { ShoalError } from '../../model/errors.js';
import { featureLevelOf, levelOf, newestLevel, versionOfLevel } from '../../model/feature-level.js';
import { containerOptionLabels } from '../../model/service/container-options/container-options.js';
import { tmpfsLabel } from '../../model/service/container-options/tmpfs.js';
import { priorityLabel } from '../../model/service/placement-labels.js';
import type { Operation, ServiceSpec, TransactionInit } from '../../model/types.js';
import { carriedObject } from '../../store/transaction.js';
import type { View } from '../../store/view.js';

/**
 * Prepares a change that a user requested, while managers of several versions work together. A spec keeps the fields of the stored one that only newer
 * managers know. Throws `failed-precondition` if it has fields that the older managers would drop.
 */
export function prepareUserChange({ Operations = [] }: TransactionInit, view: View): void {
  const level = featureLevelOf(view.cluster());
  for (const operation of Operations) {
    const carried = carriedObject(operation as Operation);
    const spec = specOf(carried?.object);
    if (carried === undefined || spec === undefined) continue;
    const stored = specOf(view.get(carried.kind, carried.id));
    if (stored !== undefined) copyUnknownFields(stored, spec);
    if (level >= newestLevel) continue;
    const field = newerLabel(carried.kind, spec, level) ?? newerField(carried.kind, spec, level);
    if (field === undefined) continue;
    throw new ShoalError(
      'failed-precondition',
      `${field.path}: not available before all managers run shoal ${versionOfLevel(field.level)} or newer ("shoal info" lists the others)`,
    );
  }
}

interface NewerField {
  path: string;
  /** The level that it needs. */
  level: number;
}

function newerField(kind: string, spec: object, level: number): NewerField | undefined {
  const type = messageType(kind as MessageName).fields.Spec!.resolvedType as protobuf.Type;
  const field = newestField(type, spec, 'Spec');
  if (field === undefined || field.level <= level) return undefined;
  return { level: field.level, path: labelBehind(field.path, spec) ?? field.path };
}

/** The labels that turn features on. */
const featureLabels = [
  ['schedules', scheduleLabels.times],
  ['autoscaling', scaleLabels.max],
  ['canaries', canaryLabels.replicas],
  ['preemption', priorityLabel],
  ['tmpfs-options', tmpfsLabel],
] as const;

/** A label whose effect older managers do not know. */
function newerLabel(kind: string, spec: object, level: number): NewerField | undefined {
  const labels = (kind === 'Service' && (spec as Partial<ServiceSpec>).Labels) || {};
  const [feature, label] =
    featureLabels.find(([one, name]) => levelOf(one) > level && labels[name] !== undefined) ?? [];
  return feature && { level: levelOf(feature), path: `Spec.Labels["${label}"]` };
}

/** Users know the options of containers by the labels that set them. */
function labelBehind(path: string, spec: object): string | undefined {
  if (!path.endsWith('.OptionLabels')) return undefined;
  const [label] = Object.keys(containerOptionLabels((spec as ServiceSpec).Labels));
  return label && `Spec.Labels[${JSON.stringify(label)}]`;
}

function specOf(object: object | undefined): object | undefined {
  return (object as { Spec?: object | null } | undefined)?.Spec ?? undefined;
}
