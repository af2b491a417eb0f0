import { join } from 'node:path';
import protobuf from 'protobufjs';
import type { MessageTypes } from '../generated/index.js';
import { packageRoot } from '../package-root.js';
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

/** All that a deployment's client needs. The others take longer to load than these. */
const clientFiles = ['objects', 'buildkit'];
const otherFiles = [
  'store',
  'dispatcher',
  'ca',
  'tunnel',
  'usage',
  'images',
  'disk-usage',
  'logs',
  'membership',
  'raft',
  'preview',
  'notification-api',
  'import',
  'volumes',
  'volume-backup-api',
  'volume-moves',
  'volume-transfer',
  'peer-tasks',
  'upgrade-transfer',
  'doctor',
];

let root: protobuf.Root | undefined;
let hasAllFiles = false;

function loadFiles(names: readonly string[], into = new protobuf.Root()): protobuf.Root {
  into.resolvePath = (_origin, target) => join(packageRoot(), 'proto', target);
  into.loadSync(
    names.map((name) => `${name}.proto`),
    { keepCase: true },
  );
  into.resolveAll();
  return into;
}

/** The types of proto/*.proto, loaded once: what codec, JSON and RPC reflect on. */
export function protobufRoot(): protobuf.Root {
  if (root === undefined || !hasAllFiles) root = loadFiles([...clientFiles, ...otherFiles], root);
  hasAllFiles = true;
  return root;
}

const types = new Map<string, protobuf.Type>();

export function messageType(name: string): protobuf.Type {
  let type = types.get(name);
  if (type === undefined) {
    root ??= loadFiles(clientFiles);
    const known = root.lookup(`shoal.${name}`, protobuf.Type) as protobuf.Type | null;
    type = known ?? protobufRoot().lookupType(`shoal.${name}`);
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
