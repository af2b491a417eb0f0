import { ComposeError } from './errors.js';

// A few lines can ask for any amount of work: aliases, includes, variables and ranges multiply what is written. So what they expand to is counted.

/** Of a compose file, an env file, and a value with its variables replaced. Far above real ones; parsing this much takes seconds. */
export const size_max_bytes = 4 * 1024 * 1024;
/** Of a compose file: about 125,000 lines. The parser needs some hundred bytes for each. */
export const tokens_max = 1_000_000;
/** Levels of YAML, and links of a chain of `extends`. */
export const depth_max = 100;
/** YAML documents of a project. A file counts each time it is included. */
export const documents_max = 1000;
/** Enough for ten thousand services. */
const values_max = 1_000_000;
const characters_max = 16 * size_max_bytes;

/** Counts what is made or copied. Throws `ComposeError` past a limit. */
export type Meter = (values: number, characters?: number) => void;

/** What reading one project may still make. */
export class Budget {
  #values = 0;
  #characters = 0;

  /** `cause` is a plural. Without `file`, the caller adds the place to errors. */
  meter(cause: string, file?: string): Meter {
    const refusal = (limit: string) =>
      new ComposeError(`${cause} expand to more than ${limit}, the maximum for a project${file ? ` (${file})` : ''}`);
    return (values, characters = 0) => {
      this.#values += values;
      this.#characters += characters;
      if (this.#values > values_max) throw refusal(`${values_max} values`);
      if (this.#characters > characters_max) throw refusal(`${characters_max} characters`);
    };
  }
}

/** Counts a value with all its parts. */
export function measure(value: unknown, meter: Meter): void {
  meter(1, typeof value === 'string' ? value.length : 0);
  if (typeof value !== 'object' || value === null) return;
  for (const [key, part] of value instanceof Map ? value : Object.entries(value)) {
    meter(0, key.length);
    measure(part, meter);
  }
}

/** Throws `ComposeError` for a file that is too large to be parsed. */
export function checkFileSize({ length }: Uint8Array, file: string): void {
  if (length > size_max_bytes)
    throw new ComposeError(`the file is too large: ${length} bytes, the maximum is ${size_max_bytes} (${file})`);
}
