import assert from 'node:assert/strict';
import type { WebAnswer, WebRequest } from '../../../../../src/model/web-request.js';
import type { World } from '../../../world.js';
import type { Cluster } from '../../cluster.js';
import { digestOf, type Quality, qualityOf } from '../versions.js';

export type RegistryFault = 'fails' | 'hangs' | 'limits';
export const retryAfter_ms = 20_000;
const tagsOfPage = 2;

/** An image that was pushed after the one that a file or a user names. */
export interface Publication {
  /** With tag and digest. */
  image: string;
  /** In simulated time. */
  at_ms: number;
}

/** Docker Hub, as far as checks need it. It has the images that engines can pull, and pushes later ones. */
export class SimulatedRegistry {
  fault: RegistryFault | undefined;
  /** When each request came, in simulated time. */
  readonly requests: number[] = [];
  /** The oldest first. */
  readonly published: Publication[] = [];

  constructor(
    private readonly world: World,
    cluster: Cluster,
    private readonly pullable: Set<string>,
  ) {
    cluster.web.serve('registry-1.docker.io', async (request) => {
      const isReading = request.method === 'HEAD' || request.url.includes('/tags/list');
      if (!isReading) cluster.failed(new Error(`a check downloads ${request.url}`));
      this.requests.push(world.now_ms);
      const answer = this.fault === 'hangs' ? new Promise<never>(() => {}) : this.answer(request);
      await world.sleep(20);
      return answer;
    });
  }

  /** `name`: with a tag, which may exist. One that is `missing` has a manifest, but cannot be pulled. */
  publish(name: string, quality: Quality): string {
    const image = `${name}@${digestOf(quality, this.published.length + 1)}`;
    this.published.push({ image, at_ms: this.world.now_ms });
    if (quality !== 'missing') this.pullable.add(image);
    return image;
  }

  /** The digests of the repository's tags. */
  tagsOf(repository: string): Map<string, string> {
    const named = [...this.pullable].filter((image) => !image.includes('@'));
    const first = named.map((name) => `${name}@${digestOf(qualityOf(name), 0)}`);
    for (const image of first) this.pullable.add(image);
    const all = [...first, ...this.published.map(({ image }) => image)].filter((one) =>
      one.startsWith(`${repository}:`),
    );
    return new Map(all.map((image) => image.slice(repository.length + 1).split('@') as [string, string]));
  }

  private answer({ url }: WebRequest): WebAnswer {
    const answer = (status: number, headers = {}, body = '') => ({ status, headers, body });
    if (this.fault === 'fails') return answer(503);
    if (this.fault === 'limits') return answer(429, { 'retry-after': String(retryAfter_ms / 1000) });
    const { pathname, searchParams } = new URL(url);
    const [, repository, tag] = /^\/v2\/library\/(\w+)\/(?:tags\/list|manifests\/(.+))$/.exec(pathname) ?? [];
    assert.ok(repository, `a registry has no ${url}`);
    const tags = this.tagsOf(repository);
    if (tag !== undefined) return tags.has(tag) ? answer(200, { 'docker-content-digest': tags.get(tag) }) : answer(404);
    const left = [...tags.keys()].sort().filter((one) => one > (searchParams.get('last') ?? ''));
    const page = left.slice(0, tagsOfPage);
    const link = left.length > page.length ? { link: `<${pathname}?last=${page.at(-1)}>; rel="next"` } : {};
    return answer(200, link, JSON.stringify({ tags: page }));
  }
}
