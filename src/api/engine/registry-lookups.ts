import type { RegistryResult } from '../../manager/images/choose-image.js';
import type { Clock } from '../../model/async/clock.js';
import { startDeadline } from '../../model/async/stall-tolerant-clock.js';
import { messageOf } from '../../model/errors.js';
import { registryOf, repositoryOf } from '../../model/service/image-name.js';
import { classifyFailure } from '../../model/service/registry-failure.js';
import { tryParseJSON } from '../../model/text.js';
import { failureMessage } from '../../worker/engine/failure-message.js';
import { type Connect, readResponse, sendSafeRequest } from './engine-request.js';

/** `short`: a cluster without internet access must not be held up. `long`: for a registry that is known to respond. */
export const registryWait_ms = { short: 3_000, client: 5_000, long: 15_000 };
const remembered_max = 2_000;

export interface RegistryLookup {
  result: RegistryResult;
  /** The engine's, if there is one. */
  response?: { status: number; body: string };
}

/** Looks images up in their registries through this node's engine, and learns which registries are worth waiting for. */
export class RegistryLookups {
  /** By registry: whether its last lookup got a response from it. */
  readonly #responds = new Map<string, boolean>();
  /** Digests by `repository@digest`. Each lookup costs a GET of the manifest, which Docker Hub counts as a pull. */
  readonly #seen = new Map<string, string>();
  readonly #calls = new Set<AbortController>();

  constructor(
    private readonly connect: Connect,
    private readonly clock: Clock,
  ) {}

  /** Undefined: not known yet. */
  responds(image: string): boolean | undefined {
    return this.#responds.get(registryOf(image));
  }

  /** Whether the image's repository is known to have had this digest. */
  hasSeen(image: string, digest: string): boolean {
    return this.#seen.has(`${repositoryOf(image)}@${digest}`);
  }

  /** Never rejects. The request outlasts a short wait, so that the next lookup knows a slow registry from an absent one. */
  lookUp(image: string, auth: string, wait_ms = registryWait_ms.short): Promise<RegistryLookup> {
    return new Promise((resolve) => {
      const message = `the registry did not respond within ${wait_ms} ms`;
      const cancel = startDeadline(this.clock, wait_ms, () => resolve({ result: { kind: 'failed', message } }));
      void this.#request(image, auth).then((lookup) => {
        cancel();
        resolve(lookup ?? { result: { kind: 'failed', message } });
      });
    });
  }

  /** A digest that was found once is not looked up again. */
  async provides(image: string, auth: string): Promise<boolean> {
    if (this.hasSeen(image, image.split('@')[1] ?? '')) return true;
    return typeof (await this.lookUp(image, auth, registryWait_ms.long)).result === 'string';
  }

  close(): void {
    for (const call of this.#calls) call.abort();
  }

  /** Undefined: it has timed out. */
  async #request(image: string, auth: string): Promise<RegistryLookup | undefined> {
    const call = new AbortController();
    const began_ms = this.clock.monotonic();
    const cancel = startDeadline(this.clock, registryWait_ms.long, () => {
      remember(this.#responds, registryOf(image), false);
      call.abort();
    });
    this.#calls.add(call);
    try {
      const response = await sendSafeRequest(this.connect, {
        method: 'GET',
        path: `/distribution/${encodeURI(image)}/json`,
        headers: auth === '' ? {} : { 'X-Registry-Auth': auth },
        signal: call.signal,
      });
      const [status, body] = [response.statusCode ?? 500, String(await readResponse(response))];
      const result = digestIn(body) ?? classifyFailure(status, failureMessage(response, body));
      this.#learn(image, result, this.clock.monotonic() - began_ms);
      return { result, response: { status, body } };
    } catch (error) {
      return call.signal.aborted ? undefined : { result: { kind: 'failed', message: messageOf(error) } };
    } finally {
      cancel();
      call.abort();
      this.#calls.delete(call);
    }
  }

  #learn(image: string, result: RegistryResult, took_ms: number): void {
    if (typeof result === 'string') remember(this.#seen, `${repositoryOf(image)}@${result}`, result);
    const responds = typeof result === 'string' || result.kind === 'missing' || result.kind === 'denied';
    // A failure that comes at once holds nobody up.
    if (responds || took_ms > registryWait_ms.short) remember(this.#responds, registryOf(image), responds);
  }
}

function remember<T>(map: Map<string, T>, key: string, value: T): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > remembered_max) map.delete(map.keys().next().value!);
}

function digestIn(body: string): string | undefined {
  const digest = (tryParseJSON(body) as { Descriptor?: { digest?: unknown } } | null | undefined)?.Descriptor?.digest;
  return typeof digest === 'string' && /^sha256:[0-9a-f]{64}$/.test(digest) ? digest : undefined;
}
