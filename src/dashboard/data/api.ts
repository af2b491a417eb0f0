import { stringifyJSON } from '../../model/encoding/exact-json.js';
import type { ErrorCode } from '../../model/errors.js';
import { tryParseJSON } from '../../model/text.js';
import type { ReasonInit } from '../../model/types.js';

/** What the daemon answered a request that failed, in its words. */
export class ApiError extends Error {
  constructor(
    /** HTTP status; 0 if there was no answer. */
    readonly status: number,
    message: string,
    readonly code?: ErrorCode,
    readonly reasons: readonly ReasonInit[] = [],
  ) {
    super(message);
  }
}

/** Sends a request to the daemon that serves this page. Throws ApiError. */
export async function request(
  method: string,
  path: string,
  options: { body?: unknown; signal?: AbortSignal; headers?: Record<string, string> } = {},
): Promise<Response> {
  const { body, signal = null, headers = {} } = options;
  let response: Response;
  try {
    response = await fetch(path, {
      method,
      signal,
      headers: { ...headers, ...(body !== undefined && { 'Content-Type': 'application/json' }) },
      body: body === undefined ? null : stringifyJSON(body),
    });
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new ApiError(0, 'The manager does not respond.');
  }
  if (response.ok) return response;
  const text = await response.text().catch(() => '');
  // A proxy in between answers in its own format.
  const answer = (tryParseJSON(text) ?? {}) as { message?: unknown; code?: ErrorCode; Reasons?: ReasonInit[] };
  const message = String(answer.message ?? text.trim());
  throw new ApiError(
    response.status,
    message || `The manager responded with status ${response.status}.`,
    answer.code,
    answer.Reasons,
  );
}

export async function requestJSON<T>(...args: Parameters<typeof request>): Promise<T> {
  return (await request(...args)).json() as Promise<T>;
}
