import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { valuesOf } from '../../../src/model/generated/unions.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { base64, type Fields, flag, list, object, reference, type Schema, text } from './schema.js';

/** `protobufRoot` drops the comments, which become descriptions. */
export function loadCommentedMessages(): protobuf.Root {
  const directory = join(packageRoot(), 'proto');
  const files = readdirSync(directory).filter((name) => name.endsWith('.proto'));
  const options = { keepCase: true, alternateCommentMode: true, preferTrailingComment: true };
  const root = new protobuf.Root().loadSync(
    files.map((name) => join(directory, name)),
    options,
  );
  root.resolveAll();
  return root;
}

/** The field's values, if proto/states.proto lists them, and its comment. */
export function commentOf(field: protobuf.Field | undefined): string | undefined {
  const values = valuesOf[field?.options?.['(values)'] as keyof typeof valuesOf]?.join(' | ');
  return [values, field?.comment?.replace(/\s+/g, ' ')].filter(Boolean).join('; ') || undefined;
}

const scalars: Fields = {
  string: text(),
  bool: flag(),
  bytes: base64(),
  double: { type: 'number' },
  float: { type: 'number' },
};

/** The schema behind `output` or `input`, by the rules of src/model/encoding/message-json.ts. */
export function messageSchema(messages: protobuf.Root, name: string): Schema {
  const suffix = name.endsWith('Input') ? 'Input' : '';
  const [required, optional]: [Fields, Fields] = [{}, {}];
  for (const field of messages.lookupType(`shoal.${name.replace(/Input$/, '')}`).fieldsArray) {
    if (field.options?.['(internal)']) continue;
    const value: Schema = field.resolvedType
      ? reference(field.resolvedType.name + suffix)
      : (scalars[field.type] ?? { type: 'integer', format: field.type === 'int32' ? 'int32' : 'int64' });
    const schema: Schema = field.map
      ? { type: 'object', additionalProperties: value }
      : field.repeated
        ? list(value)
        : value;
    const fields = field.options?.['(always)'] && suffix === '' ? required : optional;
    fields[field.name] = { ...schema, description: commentOf(field) };
  }
  return object(required, optional);
}
