import type { Random } from './random.js';

const alphabet = '0123456789abcdefghijklmnopqrstuvwxyz';
const length = 25; // as Docker's: 128 random bits in base 36

/** A new object id in Docker's form: 25 characters of base 36. */
export function newID(random: Random): string {
  // Appending to a string would make a chain of a dozen objects.
  const codes: number[] = [];
  for (let at = 0; at < length; at++) codes.push(alphabet.charCodeAt(random.below(alphabet.length)));
  return String.fromCharCode(...codes);
}

/** Whether `text` has the form of an object id. Checked before text from outside becomes part of a path, a label or a query. */
export function isID(text: string): boolean {
  return /^[0-9a-z]{25}$/.test(text);
}
