import protobuf from 'protobufjs';
import type { MessageTypes } from '../generated/index.js';
import { schemaJSON } from '../generated/schema.js';
import { copyExactValuesDeep } from './int64.js';
import { decodeMessage } from './protobuf-decoder.js';
import { encodeMessage } from './protobuf-encoder.js';
import { copyUnknownFields } from './unknown-fields.js';

/** Message types by name, as the generator declares them. `decode('Task', …)` is a `Task`. */
export type { MessageTypes };
export type MessageName = keyof MessageTypes;

/** Messages as plain objects with every default filled in; absent sub-messages are null, 64-bit integers numbers. */
const toPlain: protobuf.IConversionOptions = {
  longs: Number,
  enums: String,
  defaults: true,
  arrays: true,
  objects: true,
};

const root = new protobuf.Root();
const namespace = root.define('shoal');
/** The definitions that are not in `root` yet, by name. A command needs few, and adding all takes a tenth of a second. */
let unloaded: Map<string, Partial<protobuf.IType>> | undefined;

/** Adds these definitions, by default all, and those that their fields refer to. */
function loadDefinitions(names?: readonly string[]): protobuf.Root {
  unloaded ??= new Map(Object.entries(JSON.parse(schemaJSON)));
  const wanted = [...(names ?? unloaded.keys())];
  for (const name of wanted) {
    const definition = unloaded.get(name);
    if (definition === undefined) continue;
    unloaded.delete(name);
    namespace.addJSON({ [name]: definition });
    wanted.push(...Object.values(definition.fields ?? {}).map(({ type }) => type));
  }
  root.resolveAll();
  return root;
}

/** All types of proto/*.proto: what codec, JSON and RPC reflect on. */
export const protobufRoot = (): protobuf.Root => loadDefinitions();

const types = new Map<string, protobuf.Type>();

export function messageType(name: string): protobuf.Type {
  let type = types.get(name);
  if (type === undefined) {
    type = loadDefinitions([name]).lookupType(`shoal.${name}`);
    types.set(name, type);
  }
  return type;
}

/**
 * Wire bytes of a message; absent fields may be left out of `value`, or be null. The types of its values are not
 * checked: input from outside is validated where it arrives. `level`: see feature-level.ts.
 */
export function encode<N extends MessageName>(name: N, value: object, level?: number): Uint8Array {
  return encodeMessage(messageType(name), value, level);
}

/** A message from its wire bytes, with every default filled in (absent sub-messages are null). Throws on malformed bytes. */
export function decode<N extends MessageName>(name: N, bytes: Uint8Array): MessageTypes[N] {
  return decodeMessage(messageType(name), bytes) as MessageTypes[N];
}

/** A partial message in which the compiler checks only the fields with a union type (proto/states.proto). */
export type Draft<T> = T extends string
  ? string extends T
    ? unknown
    : T
  : T extends number | boolean | Uint8Array
    ? unknown
    : T extends (infer Item)[]
      ? readonly Draft<Item>[]
      : string extends keyof T
        ? unknown
        : { [Key in keyof T]?: Draft<NonNullable<T[Key]>> | null | undefined };

/** A deep copy of a partial message with every default filled in. Properties that are not fields are dropped. */
export function complete<N extends MessageName>(name: N, value: object & Draft<MessageTypes[N]>): MessageTypes[N] {
  const type = messageType(name);
  const whole = type.toObject(type.fromObject(value), toPlain) as MessageTypes[N];
  copyExactValuesDeep(value, whole);
  copyUnknownFields(value, whole);
  return whole;
}
