import type { IncomingMessage } from 'node:http';
import { tryParseJSON } from '../../model/text.js';

/** The engine's own words in the body of a failed request. They are JSON; what is not is shown as it came. */
export function failureMessage({ statusCode }: IncomingMessage, body: string): string {
  const { message = body.trim() } = (tryParseJSON(body) ?? {}) as { message?: unknown };
  return String(message) || `the engine responded with status ${statusCode}`;
}
