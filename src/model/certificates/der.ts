// Writes the few values of DER (ITU-T X.690) that certificates and signing requests consist of. The library that makes the nodes' certificates
// is asynchronous, which the plan of a controller cannot be. Reading is left to OpenSSL.

export function tagged(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const digits: number[] = [];
  for (let rest = content.length; rest > 0; rest >>>= 8) digits.unshift(rest & 0xff);
  const length = content.length < 0x80 ? [content.length] : [0x80 | digits.length, ...digits];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

export const sequence = (...parts: readonly Uint8Array[]) => tagged(0x30, ...parts);
export const set = (part: Uint8Array) => tagged(0x31, part);
export const octets = (bytes: Uint8Array) => tagged(0x04, bytes);
export const text = (value: string) => tagged(0x0c, Buffer.from(value));
export const bits = (bytes: Uint8Array, unused = 0) => tagged(0x03, Buffer.from([unused]), bytes);
/** `value`: 0 to 127. */
export const smallInteger = (value: number) => tagged(0x02, Buffer.from([value]));
export const trueValue = tagged(0x01, Buffer.from([0xff]));

export function objectID(dotted: string): Buffer {
  const [first, second, ...others] = dotted.split('.').map(Number);
  const arcs = [first! * 40 + second!, ...others].flatMap((arc) => {
    const digits = [arc & 0x7f];
    for (let rest = arc >>> 7; rest > 0; rest >>>= 7) digits.unshift(0x80 | (rest & 0x7f));
    return digits;
  });
  return tagged(0x06, Buffer.from(arcs));
}

/** In whole seconds. Years before 2050 have two digits (RFC 5280, 4.1.2.5). */
export function time(time_ms: number): Buffer {
  const date = new Date(time_ms);
  const digits = `${date.toISOString().slice(0, 19).replace(/\D/g, '')}Z`;
  return date.getUTCFullYear() < 2050 ? tagged(0x17, Buffer.from(digits.slice(2))) : tagged(0x18, Buffer.from(digits));
}
