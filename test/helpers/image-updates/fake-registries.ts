import { attemptCheck, type CheckOutcome } from '../../../src/features/image-updates/checks/attempt.js';
import { checkNeedsOf } from '../../../src/features/image-updates/checks/needs.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { sha256Hex } from '../../../src/model/sha256.js';
import type { AskWeb, WebAnswer, WebRequest } from '../../../src/model/web-request.js';

export const digestNamed = (name: string) => `sha256:${sha256Hex(name)}`;
export const loginHeader = (login: object) => Buffer.from(JSON.stringify(login)).toString('base64url');
export const answerWith = (status: number, headers: WebAnswer['headers'] = {}, body: unknown = ''): WebAnswer => ({
  status,
  headers,
  body: typeof body === 'string' ? body : JSON.stringify(body),
});

/** One check for a service with this image. */
export function checkImage(
  inputs: Parameters<typeof attemptCheck>[2],
  Image: string,
  { follow = 'digest', login }: { follow?: string; login?: object | undefined } = {},
): Promise<CheckOutcome> {
  const Spec = { Labels: { 'shoal.image.follow': follow }, TaskTemplate: { ContainerSpec: { Image } } };
  const [need] = checkNeedsOf([complete('Service', { Spec, RegistryAuth: login ? loginHeader(login) : '' })]).values();
  return attemptCheck(need!, [], inputs);
}

export const failureOf = (outcome: CheckOutcome) => ('failure' in outcome ? outcome.failure : '');
export const digestsOf = (outcome: CheckOutcome) =>
  'images' in outcome ? Object.fromEntries(outcome.images.map(({ tag, digest }) => [tag, digest])) : outcome.failure;

/** Registries in memory, under any host name. All repositories have the same tags. */
export class FakeRegistries {
  readonly tags = new Map<string, string>();
  readonly requests: WebRequest[] = [];
  tagsPerPage = 1000;
  /** Answers instead of a registry. */
  intercept: (request: WebRequest, url: URL) => WebAnswer | Promise<WebAnswer> | undefined = () => undefined;

  /** `image`: what its digest is made of. */
  push(tag: string, image = tag): string {
    this.tags.set(tag, digestNamed(image));
    return digestNamed(image);
  }

  /** The requests since the last call, as `METHOD url`. */
  take(): string[] {
    return this.requests.splice(0).map(({ method, url }) => `${method} ${url}`);
  }

  readonly ask: AskWeb = async (request) => {
    this.requests.push(request);
    const url = new URL(request.url);
    return this.intercept(request, url) ?? this.answer(url);
  };

  answer({ pathname, searchParams }: URL): WebAnswer {
    if (pathname.endsWith('/tags/list')) {
      const rest = [...this.tags.keys()].sort().filter((tag) => tag > (searchParams.get('last') ?? ''));
      const tags = rest.slice(0, this.tagsPerPage);
      const link = `<${pathname}?last=${tags.at(-1)}&n=${this.tagsPerPage}>; rel="next"`;
      return answerWith(200, rest.length > tags.length ? { link } : {}, { tags });
    }
    const digest = this.tags.get(pathname.split('/manifests/')[1] ?? '');
    return digest === undefined ? answerWith(404) : answerWith(200, { 'docker-content-digest': digest });
  }
}
