/** A request to a server outside the cluster, such as a registry or a chat. */
export interface WebRequest {
  method: 'GET' | 'HEAD' | 'POST';
  url: string;
  headers?: Readonly<Record<string, string>>;
  body?: string;
  /** If there are any, they are trusted instead of the public roots. */
  rootsPEM?: readonly string[];
  /** For the whole exchange. */
  timeout_ms: number;
  /** A longer answer is a failure. */
  answer_bytes_max: number;
  /** Streams a response with status 200, of any length. Its result takes the place of the body. */
  read?: ((body: AsyncIterable<Buffer>) => Promise<string>) | undefined;
  signal?: AbortSignal;
}

export interface WebAnswer {
  status: number;
  /** By lower-case name. */
  headers: Readonly<Record<string, string | undefined>>;
  body: string;
}

/** Follows no redirect. Rejects if no whole answer comes, with a message that has neither the path nor the query of the address. */
export type AskWeb = (request: WebRequest) => Promise<WebAnswer>;

/** How a machine's engine reaches a registry. `isInsecure`: also without TLS, or with any certificate. */
export interface RegistryWay {
  ask: AskWeb;
  isInsecure: boolean;
}

/** Limits of Let's Encrypt, the longest that are known, last a week at most. */
const retryAfter_ms_max = 31 * 86_400_000;

/** A date counts from the answer's own, so that this machine's clock does not matter. */
export function retryAfter_ms({ 'retry-after': text, date }: WebAnswer['headers']): number | undefined {
  if (text === undefined) return undefined;
  const wait_ms = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - Date.parse(date ?? '');
  return Number.isNaN(wait_ms) ? undefined : Math.min(Math.max(wait_ms, 0), retryAfter_ms_max);
}
