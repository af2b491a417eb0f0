// JSON integers may have any length, but `JSON.parse` reads doubles. These functions keep all digits: an integer that a double cannot represent
// is a bigint.

/** `JSON.parse` with large integers as bigints. Throws SyntaxError. */
export function parseJSON(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text); // a reviver is slow
  return JSON.parse(text, (_key, value, { source = '' }) =>
    /^-?\d{16,}$/.test(source) && !isExact(source) ? BigInt(source) : value,
  );
}

/** Whether a double represents the integer and prints the same digits. */
function isExact(token: string): boolean {
  const value = Number(token);
  return String(value) === token && BigInt(value) === BigInt(token);
}

/** `JSON.stringify` for values that may contain bigints. */
export function stringifyJSON(value: unknown, indent?: number): string {
  try {
    return JSON.stringify(value, undefined, indent);
  } catch (thrown) {
    if (!(thrown instanceof TypeError)) throw thrown; // most values have no bigints: they are written at full speed
  }
  return JSON.stringify(value, (_key, part) => (typeof part === 'bigint' ? JSON.rawJSON(String(part)) : part), indent);
}
