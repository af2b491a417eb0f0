import { ApiError, request } from '../../data/api.js';
import { accepting, type Loss, tryWithLosses } from '../../data/losses.js';
import type { PreviewObject } from '../api-objects.js';

/** A request that changes an object, for the version of it that the user saw. */
export interface ChangeRequest {
  method: 'POST' | 'DELETE';
  path: string;
  query?: Readonly<Record<string, string>>;
  /** As JSON; integers may be bigints. */
  body?: unknown;
  /** If the answer to a dry run is more than a preview. */
  previewOf?: (answer: unknown) => PreviewObject;
}

/** An object of the API, as far as its version goes. */
export interface Versioned {
  Version?: { Index?: number } | undefined;
}

/** Somebody else changed the object after the user saw it. */
export class ChangedMeanwhileError extends Error {}

/** How often the version may grow under our hands: the cluster itself writes the status of updates. */
const attempts_max = 5;

/** What the change would do. Nothing is changed. */
export async function requestPreview<T extends Versioned>(
  object: T,
  makeRequest: (object: T) => ChangeRequest,
): Promise<{ preview: PreviewObject; losses: readonly Loss[] }> {
  const change = makeRequest(object);
  const { result, losses } = await tryWithLosses((headers) => send(object, change, { dryRun: 'true' }, headers));
  const answer: unknown = await result.json();
  return { preview: change.previewOf?.(answer) ?? (answer as PreviewObject), losses };
}

/**
 * Makes the change to the object as the user saw it. `reload` reads it anew, `isSame` tells whether what users determine is as it was: then only
 * the cluster has written to it. Throws ChangedMeanwhileError, or ApiError with the daemon's words.
 */
export async function applyChange<T extends Versioned>(
  object: T,
  makeRequest: (object: T) => ChangeRequest,
  reload: () => Promise<T>,
  isSame: (before: T, after: T) => boolean,
  accepted: readonly Loss[] = [],
): Promise<void> {
  let current = object;
  for (let attempt = 1; ; attempt++) {
    try {
      await send(current, makeRequest(current), {}, accepting(accepted));
      return;
    } catch (error) {
      if (!isOutdated(error) || attempt === attempts_max) throw error;
      current = await reload();
      if (!isSame(object, current)) throw new ChangedMeanwhileError();
    }
  }
}

export function isOutdated(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'out-of-sequence';
}

function send(
  object: Versioned,
  change: ChangeRequest,
  more: Record<string, string>,
  headers: Record<string, string>,
): Promise<Response> {
  const { method, path, query, body } = change;
  const parameters = new URLSearchParams({ version: String(object.Version?.Index ?? ''), ...query, ...more });
  return request(method, `${path}?${parameters}`, { body, headers });
}
