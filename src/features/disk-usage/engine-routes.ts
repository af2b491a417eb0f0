import { type Connect, getJSON } from '../../api/engine/engine-request.js';
import { proxyRequest } from '../../api/engine/proxy.js';
import type { Api, RequestContext } from '../../api/http/request-context.js';
import { nodeDiskClient } from '../../manager/images/node-disk-client.js';
import { messageOf } from '../../model/errors.js';
import { buildLabel, isVersionName, repositoryOf } from '../../model/service/image-name.js';
import { tryParseJSON } from '../../model/text.js';

/** Tells the builder when a build for a stack ran, so that its build cache can expire with it. */
export async function forwardBuild(api: Api, context: RequestContext): Promise<void> {
  const { query, builder = api.engines.local } = context;
  const StartedAt = Date.now(); // the engine's clock, not the cluster's
  await proxyRequest(api, context, builder);
  const build = {
    Tag: query.get('t') ?? '',
    StartedAt,
    EndedAt: Date.now(),
    UsesBuildKit: query.get('version') === '2',
  };
  const manager = api.backend.manager();
  const node = manager?.view.get('Node', builder.nodeID || api.backend.local().nodeID);
  if (!manager || !node || !(buildLabel in Object(tryParseJSON(query.get('labels') ?? '')))) return;
  try {
    await nodeDiskClient(manager.nodes.endpointOf(node)).recordBuild(build);
  } catch (error) {
    api.log.warn('the cache of a build may not expire', { image: build.Tag, reason: messageOf(error) });
  }
}

/** Engines refuse `docker rmi ID` for an image with several tags. Those that Shoal added must not count. */
export async function forwardImageRemoval(api: Api, context: RequestContext): Promise<void> {
  const id = /^(?:sha256:)?([0-9a-f]{4,64})$/.exec(context.params.name!)?.[1];
  if (id !== undefined && (await isHeldOnlyByOwnTags(api.engines.local.connect, id))) {
    context.query.set('force', '1');
    context.request.url = `${context.request.url!.split('?')[0]}?${context.query}`;
  }
  await proxyRequest(api, context, api.engines.local);
}

/** Force also overrules a user's further tags and stopped containers, so there must be none. */
async function isHeldOnlyByOwnTags(connect: Connect, id: string): Promise<boolean> {
  type Inspected = { Id?: string; RepoTags?: string[] | null; RepoDigests?: string[] | null };
  const { Id, RepoTags, RepoDigests } = (await getJSON(connect, `/images/${id}/json`)).body as Inspected;
  if (!Id?.startsWith(`sha256:${id}`) || !RepoTags?.some(isVersionName)) return false;
  const repositories = RepoTags.map(repositoryOf);
  if (RepoTags.filter((tag) => !isVersionName(tag) && !tag.includes('@')).length > 1) return false;
  if (RepoDigests?.some((digest) => !repositories.includes(repositoryOf(digest)))) return false;
  const { body: containers } = await getJSON(connect, '/containers/json?all=1');
  return Array.isArray(containers) && !containers.some(({ ImageID }) => ImageID === Id);
}
