import type protobuf from 'protobufjs';
import { type MessageName, messageType } from '../../model/encoding/codec.js';
import { newestField } from '../../model/encoding/field-levels.js';
import { copyUnknownFields } from '../../model/encoding/unknown-fields.js';
import { ShoalError } from '../../model/errors.js';
import { featureLevelOf, newestLevel, versionOfLevel } from '../../model/feature-level.js';
import type { LabelMap, LabelPlace } from '../../model/labels/label-row.js';
import { knownLabels } from '../../model/labels/label-table.js';
import type { Operation, TransactionInit } from '../../model/types.js';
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
  return field !== undefined && field.level > level ? field : undefined;
}

/** A label whose effect older managers do not know. */
function newerLabel(kind: string, spec: { Labels?: LabelMap }, level: number): NewerField | undefined {
  const labels = knownLabels(kind.toLowerCase() as LabelPlace, spec.Labels ?? {});
  return labels
    .map(({ row, name }) => ({
      level: row.level ?? 0,
      path: `Spec.Labels["${name}"]`,
    }))
    .find((label) => label.level > level);
}

function specOf(object: object | undefined): object | undefined {
  return (object as { Spec?: object | null } | undefined)?.Spec ?? undefined;
}
