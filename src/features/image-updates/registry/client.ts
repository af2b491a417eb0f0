import { ShoalError } from '../../../model/errors.js';
import { sha256Hex } from '../../../model/sha256.js';
import { tryParseJSON } from '../../../model/text.js';
import type { WebAnswer } from '../../../model/web-request.js';
import type { RegistrySession } from './session.js';

// The two questions of the OCI Distribution Specification that need no download. Both throw as `RegistrySession.ask` does.

/** Those that engines accept. Without the lists a registry would name one platform's image, which is not the digest that services are pinned to. */
export const manifestTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');

/** The most that Amazon's registry allows. Others give fewer than they are asked for. */
const tagsPerPage = 1000;
/** Only against endless lists: projects that tag each commit have 200,000 tags, and some registries put 50 on a page. */
const pages_max = 10_000;
const tagSyntax = /^\w[\w.-]{0,127}$/;

/** '' if the registry does not have the tag. It takes a HEAD, which Docker Hub does not count as a pull. */
export async function digestOfTag(session: RegistrySession, tag: string): Promise<string> {
  const ask = (method: 'GET' | 'HEAD') => session.ask(method, `manifests/${tag}`, manifestTypes);
  const head = await ask('HEAD');
  const digest = head.headers['docker-content-digest'] ?? '';
  if (head.status === 200 && /^sha256:[0-9a-f]{64}$/.test(digest)) return digest;
  // Older registries know no HEAD, or leave the digest out.
  const answer = [200, 405].includes(head.status) ? await ask('GET') : head;
  if (answer.status === 404) return '';
  if (jsonOf(answer).schemaVersion !== 2) throw unexpected(session, answer, `the manifest of ${tag}`);
  return `sha256:${sha256Hex(answer.body)}`;
}

/** The repository's tags that `isWanted`, from all pages. A part of the list is no answer: the newest version may be on any page. */
export async function tagsOfRepository(
  session: RegistrySession,
  isWanted: (tag: string) => boolean,
): Promise<string[]> {
  const found = new Set<string>();
  const asked = new Set<string>();
  let query: string | undefined = `?n=${tagsPerPage}`;
  while (query !== undefined && !asked.has(query)) {
    if (asked.size === pages_max) {
      const { registry, path } = session.address;
      const message = `${registry} has more than ${pages_max} pages of tags for ${path}: follow the digest of a tag instead`;
      throw new ShoalError('unavailable', message);
    }
    asked.add(query);
    const answer = await session.ask('GET', `tags/list${query}`, 'application/json');
    const { tags } = jsonOf(answer);
    if (tags !== null && !Array.isArray(tags)) throw unexpected(session, answer, 'the list of tags');
    const page: unknown[] = tags ?? [];
    for (const tag of page) if (typeof tag === 'string' && tagSyntax.test(tag) && isWanted(tag)) found.add(tag);
    query = nextQuery(answer, page);
  }
  return [...found];
}

/** Only the query of a link counts: behind a proxy registries name hosts that are not theirs, and the login must not go there. */
function nextQuery({ headers }: WebAnswer, page: readonly unknown[]): string | undefined {
  const linked = /<[^<>?]*(\?[^<>#]*)>[^<]*\brel="?next\b/i.exec(headers.link ?? '')?.[1];
  if (linked !== undefined || page.length !== tagsPerPage) return linked;
  return `?n=${tagsPerPage}&last=${encodeURIComponent(String(page.at(-1)))}`; // the link is optional
}

const jsonOf = ({ status, body }: WebAnswer) =>
  ((status === 200 && tryParseJSON(body)) || {}) as Record<string, unknown>;

function unexpected({ address }: RegistrySession, { status }: WebAnswer, what: string): ShoalError {
  const answered = status === 200 ? 'an invalid response' : `status ${status}`;
  return new ShoalError('unavailable', `${address.registry} returned ${answered} for ${what} of ${address.path}`);
}
