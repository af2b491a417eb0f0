import type protobuf from 'protobufjs';
import { memoized } from '../collections.js';
import type { TaskSpec } from '../types.js';
import { messageType } from './codec.js';
import { requiredLevelOf } from './protobuf-encoder.js';

export interface LeveledField {
  path: string;
  level: number;
}

/** Of the fields that are set in a message, the one that needs the highest feature level; undefined if none needs any. */
export function newestField(type: protobuf.Type, message: object, path: string): LeveledField | undefined {
  let newest: LeveledField | undefined;
  const take = (found: LeveledField | undefined) => {
    if (found !== undefined && found.level > (newest?.level ?? 0)) newest = found;
  };
  for (const field of type.fieldsArray) {
    const value = (message as Record<string, unknown>)[field.name];
    if (!isFieldSet(field, value)) continue;
    const here = `${path}.${field.name}`;
    take({ path: here, level: requiredLevelOf(field) });
    if (field.resolvedType === null) continue;
    const items = field.repeated || field.map ? Object.values(value as object) : [value];
    for (const item of items) take(newestField(field.resolvedType as protobuf.Type, item as object, here));
  }
  return newest;
}

export function isFieldSet(field: protobuf.Field, value: unknown): boolean {
  if (value === undefined || value === null) return false;
  if (field.options?.proto3_optional === true) return true;
  return field.repeated || field.map ? Object.keys(value).length > 0 : Boolean(value);
}

/** The feature level that a node's build must support to run tasks of the spec. An older one ignores the image pin, which nobody asked for, and goes by the name. */
export const requiredLevelOfSpec = memoized(
  (spec: TaskSpec): number => newestField(messageType('TaskSpec'), { ...spec, ImagePin: null }, '')?.level ?? 0,
);
