import { isDeepStrictEqual } from 'node:util';
import type { MessageName, MessageTypes } from '../../model/encoding/codec.js';
import { stringifyJSON } from '../../model/encoding/exact-json.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { describePin, imageNameOf } from '../../model/service/image-pin.js';
import type { PreviewChange, ServiceSpec } from '../../model/types.js';

/** The fields in which two specs of a kind differ, by their path; as JSON. */
export function specChanges<N extends MessageName>(
  name: N,
  before: MessageTypes[N] | null,
  after: MessageTypes[N] | null,
): PreviewChange[] {
  const changes: PreviewChange[] = [];
  const toFields = (spec: MessageTypes[N] | null) => (spec === null ? undefined : toJSON(name, spec));
  collectChanges('', toFields(before), toFields(after), changes);
  return changes;
}

/** For a dry run: that the same name now stands for another image, or is no longer pinned. */
export function imagePinChanges(before: ServiceSpec | null, after: ServiceSpec | null): PreviewChange[] {
  const [was, is] = [before, after].map((spec) => describePin(spec?.TaskTemplate?.ImagePin));
  if (imageNameOf(before) !== imageNameOf(after) || !was || was === is) return [];
  const show = (pin = '') => JSON.stringify(`${imageNameOf(after)} (${pin || 'as each node finds it'})`);
  return [{ Field: 'TaskTemplate.ContainerSpec.Image', Before: show(was), After: show(is) }];
}

type Fields = Readonly<Record<string, unknown>>;

function collectChanges(field: string, before: unknown, after: unknown, changes: PreviewChange[]): void {
  if (isDeepStrictEqual(before, after)) return;
  if (isStringList(before) || isStringList(after)) {
    collectListChanges(field, before ?? [], after ?? [], changes);
    return;
  }
  const parts = [before, after].map(fieldsOf);
  if (
    parts.some((part) => part !== undefined) &&
    [before, after].every((value, at) => value === undefined || parts[at])
  ) {
    const [left = {}, right = {}] = parts;
    const keys = new Set([...Object.keys(left), ...Object.keys(right)]);
    for (const key of keys) {
      const path =
        field === '' ? key : /^[A-Za-z0-9_]+$/.test(key) ? `${field}.${key}` : `${field}[${JSON.stringify(key)}]`;
      collectChanges(path, left[key], right[key], changes);
    }
    if (keys.size > 0) return;
  }
  changes.push({ Field: field, Before: toText(before), After: toText(after) });
}

/** An object's fields; a list's items by their number. */
function fieldsOf(value: unknown): Fields | undefined {
  return typeof value === 'object' && value !== null ? (value as Fields) : undefined;
}

function isStringList(value: unknown): value is string[] {
  return Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === 'string');
}

/** Lists of words, such as `NAME=value`: a name whose value changes is one change. */
function collectListChanges(field: string, before: unknown, after: unknown, changes: PreviewChange[]): void {
  const [left, right] = [before as string[], after as string[]];
  const removed = left.filter((item) => !right.includes(item));
  const added = right.filter((item) => !left.includes(item));
  if (removed.length + added.length === 0) {
    changes.push({ Field: field, Before: toText(before), After: toText(after) }); // another order, or how often
    return;
  }
  const nameOf = (item: string) => item.split('=', 1)[0];
  for (const item of removed) {
    const at = added.findIndex((other) => item.includes('=') && nameOf(other) === nameOf(item));
    const [successor] = at < 0 ? [] : added.splice(at, 1);
    changes.push({ Field: field, Before: toText(item), After: toText(successor) });
  }
  for (const item of added) changes.push({ Field: field, Before: '', After: toText(item) });
}

function toText(value: unknown): string {
  return value === undefined ? '' : stringifyJSON(value);
}
