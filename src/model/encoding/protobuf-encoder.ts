import protobuf from 'protobufjs';
import { exactFieldValue } from './int64.js';
import { unknownFieldsOf } from './unknown-fields.js';

// Encodes plain objects as protobuf directly. protobufjs's writer keeps an object for each field until it knows the whole length: 40,000 for an
// entry of 2,000 tasks, whose garbage collection was a third of what a plan cost a manager.

/** A growing buffer. */
class Output {
  bytes = Buffer.allocUnsafe(64 * 1024);
  at = 0;

  /** Ensures room for `count` more bytes. */
  need(count: number): void {
    if (this.at + count <= this.bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.bytes.length * 2, this.at + count));
    this.bytes.copy(larger, 0, 0, this.at);
    this.bytes = larger;
  }

  /** A number from 0 to below 2^64. */
  varint(value: number): void {
    this.need(varint_bytes_max);
    const { bytes } = this;
    let rest = value;
    for (; rest >= 2 ** 31; rest = Math.floor(rest / 128)) bytes[this.at++] = (rest % 128) | 128;
    for (; rest >= 128; rest >>>= 7) bytes[this.at++] = (rest & 127) | 128;
    bytes[this.at++] = rest;
  }

  /**
   * A number that may be negative: then ten bytes, in two's complement. Bits above the 64th are dropped (the largest uint64 is read as 2^64).
   * Throws on what is no number.
   */
  signed(value: number | bigint): void {
    if (typeof value === 'number' && value >= 0 && value < 2 ** 64) {
      this.varint(value);
      return;
    }
    this.need(varint_bytes_max);
    for (let rest = BigInt.asUintN(64, typeof value === 'bigint' ? value : BigInt(Math.trunc(value))); ; rest >>= 7n) {
      if (rest < 128n) {
        this.bytes[this.at++] = Number(rest);
        return;
      }
      this.bytes[this.at++] = Number(rest & 127n) | 128;
    }
  }

  double(value: number): void {
    this.need(8);
    this.at = this.bytes.writeDoubleLE(value, this.at);
  }

  raw(value: Uint8Array): void {
    this.varint(value.length);
    this.append(value);
  }

  append(value: Uint8Array): void {
    this.need(value.length);
    this.bytes.set(value, this.at);
    this.at += value.length;
  }

  text(value: string): void {
    if (value.length <= shortText_max && this.shortText(value)) return;
    const length = Buffer.byteLength(value);
    this.varint(length);
    this.need(length);
    this.at += this.bytes.write(value, this.at, 'utf8');
  }

  /** The fast path for most strings: short, and all ASCII. */
  private shortText(value: string): boolean {
    this.need(1 + shortText_max);
    const { bytes, at } = this;
    for (let place = 0; place < value.length; place++) {
      const letter = value.charCodeAt(place);
      if (letter > 127) return false;
      bytes[at + 1 + place] = letter;
    }
    bytes[at] = value.length;
    this.at = at + 1 + value.length;
    return true;
  }

  /** Writes length-delimited content. */
  within(write: () => void): void {
    this.need(1);
    const from = this.at + 1; // room for a length below 128, which most have
    this.at = from;
    write();
    const length = this.at - from;
    if (length < 128) {
      this.bytes[from - 1] = length;
      return;
    }
    this.need(varint_bytes_max);
    this.at = from - 1;
    const end = from + length;
    const shift = varintSize(length) - 1;
    this.bytes.copyWithin(from + shift, from, end);
    this.varint(length);
    this.at = end + shift;
  }
}

const varint_bytes_max = 10;
const shortText_max = 64;
const kept_bytes_max = 4 * 1024 * 1024;

function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size++;
  return size;
}

type Write = (output: Output, value: never) => void;

const scalars: Readonly<Record<string, { wire: number; write: Write }>> = {
  string: { wire: 2, write: (output, value: string) => output.text(value) },
  bytes: { wire: 2, write: (output, value: Uint8Array) => output.raw(value) },
  bool: { wire: 0, write: (output, value: boolean) => output.varint(value ? 1 : 0) },
  uint32: { wire: 0, write: (output, value: number) => output.varint(value >>> 0) },
  int32: { wire: 0, write: (output, value: number) => output.signed(value | 0) },
  uint64: { wire: 0, write: (output, value: number) => output.signed(value) },
  int64: { wire: 0, write: (output, value: number) => output.signed(value) },
  double: { wire: 1, write: (output, value: number) => output.double(value) },
};

/** Reused by all calls, which are synchronous; results are copied out of it. */
let output = new Output();

/** Writes messages of one type, without fields that need a higher feature level. */
class MessageWriter {
  private fields: Write | undefined;

  constructor(
    private readonly type: protobuf.Type,
    private readonly level: number,
  ) {}

  /** Fields in order of their numbers, without those that are null or undefined; then those that this build does not know. */
  write(to: Output, message: object): void {
    this.fields ??= fieldsWriter(this.type, this.level);
    this.fields(to, message as never);
    const unknown = unknownFieldsOf(message);
    if (unknown !== undefined) to.append(unknown);
  }
}

/** Generates a function for the type, with a line for each field: see protobuf-decoder.ts. */
function fieldsWriter(type: protobuf.Type, level: number): Write {
  const writes: Record<string, Write> = {};
  const lines = protobuf.util.codegen(['to', 'message'], `write${type.name}`)('let value;');
  for (const field of type.fieldsArray.map((one) => one.resolve()).sort(byNumber)) {
    if (requiredLevelOf(field) > level) continue;
    writes[`write${field.id}`] = fieldWriter(field, level);
    lines('value = message.%s;', field.name);
    const isLong = !field.repeated && !field.map && (field.type === 'int64' || field.type === 'uint64');
    if (isLong)
      lines('if (value > 9007199254740991 || value < -9007199254740991)')(
        'value = exactInteger(message, "%s", value);',
        field.name,
      );
    lines(
      'if (value !== undefined && value !== null%s) write%d(to, value);',
      field.repeated ? ' && value.length !== 0' : '',
      field.id,
    );
  }
  return lines({ ...writes, exactInteger: exactFieldValue }) as Write;
}

const byNumber = (left: protobuf.Field, right: protobuf.Field) => left.id - right.id;

/** By feature level, then by type. */
const writers = new Map<number, Map<protobuf.ReflectionObject, MessageWriter>>();

function writerOf(type: protobuf.Type, level: number): MessageWriter {
  const ofLevel = writers.get(level) ?? new Map<protobuf.ReflectionObject, MessageWriter>();
  writers.set(level, ofLevel);
  const writer = ofLevel.get(type) ?? new MessageWriter(type, level);
  ofLevel.set(type, writer);
  return writer;
}

/** How one value of the field's type is written, and with which wire type. */
function valueWriter(field: protobuf.Field, level: number): { wire: number; write: Write } {
  if (field.resolvedType !== null) {
    const writer = writerOf(field.resolvedType as protobuf.Type, level);
    return { wire: 2, write: (to, value) => to.within(() => writer.write(to, value)) };
  }
  const scalar = scalars[field.type];
  if (scalar === undefined) throw new Error(`${field.fullName}: ${field.type} is not written yet`);
  return scalar;
}

function fieldWriter(field: protobuf.Field, level: number): Write {
  const { id } = field;
  const { wire, write } = valueWriter(field, level);
  const key = id * 8 + wire;
  if (field.map) {
    const entry = (to: Output, mapKey: string, value: unknown) => {
      to.varint(8 + 2);
      to.text(mapKey);
      to.varint(16 + wire);
      write(to, value as never);
    };
    return (to, map: Readonly<Record<string, unknown>>) => {
      for (const mapKey of Object.keys(map)) {
        to.varint(id * 8 + 2);
        to.within(() => entry(to, mapKey, map[mapKey]));
      }
    };
  }
  if (field.repeated && wire !== 2) {
    return (to, values: readonly unknown[]) => {
      if (values.length === 0) return;
      to.varint(id * 8 + 2);
      to.within(() => {
        for (const value of values) write(to, value as never);
      });
    };
  }
  const one = (to: Output, value: unknown) => {
    to.varint(key);
    write(to, value as never);
  };
  if (!field.repeated) return one;
  return (to, values: readonly unknown[]) => {
    for (const value of values) one(to, value);
  };
}

/** The feature level that the cluster must have for the field: its option `since`. */
export function requiredLevelOf(field: protobuf.Field): number {
  return Number(field.options?.['(since)'] ?? 0);
}

/**
 * The wire bytes of a message, identical to protobufjs's. `level`: leaves out fields that need a higher feature level. Throws on values of a wrong
 * type.
 */
export function encodeMessage(type: protobuf.Type, message: object, level = Number.POSITIVE_INFINITY): Buffer {
  output.at = 0;
  try {
    writerOf(type, level).write(output, message as Readonly<Record<string, unknown>>);
    return Buffer.from(output.bytes.subarray(0, output.at));
  } finally {
    if (output.bytes.length > kept_bytes_max) output = new Output();
  }
}
