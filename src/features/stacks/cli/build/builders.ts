import type { Client, RequestOptions } from '../../../../cli/base/client/client.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import type { EngineImage } from '../../../../cli/service/find-image.js';
import type { ComposeService } from '../../../../compose/schema-service.js';
import type { ServiceSpec } from '../../../../model/api-types.js';
import { builderHeader } from '../../../../model/node/builders.js';
import { requiredPlatform } from '../../../../model/node/platforms.js';
import { copyName } from '../../../../model/service/image-name.js';
import { sha256Hex } from '../../../../model/sha256.js';
import type { Builder } from '../../../../model/types.js';

/** A node that builds a service's image for one platform. The requests of its `context` about builds and images go to that node's engine. */
export type BuilderNode = Builder & { context: CommandContext };

export type ImageOnBuilder = Pick<EngineImage, 'id' | 'platform'>;

export interface BuiltImage {
  /** It changes with the image, so that a changed build changes the service. */
  reference: string;
  /** Only nodes of these platforms can run it. */
  platforms: EngineImage['platform'][];
}

/** At least one. Throws `DaemonError` if all builders are down. */
export async function findBuilders(
  context: CommandContext,
  { platform, build, deploy }: ComposeService,
): Promise<BuilderNode[]> {
  const query = {
    platforms: (platform ? [platform] : (build?.platforms ?? [])).join(),
    constraints: JSON.stringify(deploy?.placement?.constraints ?? []),
  };
  const builders = await context.client.get<Builder[]>('/shoal/builders', { query });
  return builders.map((one) => ({ ...one, context: { ...context, client: clientOf(context.client, one) } }));
}

function clientOf(client: Client, { NodeID }: Builder): Client {
  const header = { [builderHeader]: NodeID };
  const routed = <T extends RequestOptions>(call?: T) => ({ ...call, headers: { ...call?.headers, ...header } });
  return {
    ...client,
    get: (path, call) => client.get(path, routed(call)),
    post: (path, call) => client.post(path, routed(call)),
    stream: (path, call) => client.stream(path, routed(call)),
    upgrade: (path, protocol, headers) => client.upgrade(path, protocol, { ...headers, ...header }),
  };
}

/** One image is named by its ID. The images for several platforms share a name of their own, which the daemon pins like any other. */
export function builtImageOf(name: string, images: readonly ImageOnBuilder[]): BuiltImage {
  const ids = images.map(({ id }) => id).sort();
  return {
    reference: ids.length === 1 ? `${name}@${ids[0]}` : copyName(`${name}@${sha256Hex(ids.join())}`),
    platforms: images.map(({ platform }) => platform).sort((a, b) => (a.Architecture! < b.Architecture! ? -1 : 1)),
  };
}

/** Undefined without a service. */
export function builtImageIn(spec: ServiceSpec | undefined): BuiltImage | undefined {
  const { ContainerSpec, Placement } = spec?.TaskTemplate ?? {};
  const platforms = (Placement?.Platforms ?? []).map(({ OS = '', Architecture = '' }) =>
    requiredPlatform(OS, Architecture),
  );
  return ContainerSpec?.Image ? { reference: ContainerSpec.Image, platforms } : undefined;
}

/** Under this name a rollback finds the image when its tag has moved to a later build. */
export async function keepImage({ context }: BuilderNode, id: string, reference: string): Promise<void> {
  const [repo, tag] = copyName(reference).split(/:(?=[^:]*$)/);
  await context.client.post(`/images/${id}/tag`, { query: { repo, tag } });
}
