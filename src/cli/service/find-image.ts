import { messageOf } from '../../model/errors.js';
import { requiredPlatform } from '../../model/node/platforms.js';
import { buildLabel } from '../../model/service/image-name.js';
import { type OriginFields, originOf } from '../../model/service/image-origin.js';
import { classifyFailure, type RegistryFailure } from '../../model/service/registry-failure.js';
import type { CommandContext } from '../base/context.js';
import { CliError, DaemonError, DaemonUnreachableError } from '../base/errors.js';

const timeout_ms = 5_000;
/** The daemon asks the nodes first. It gives up on them and on the registry within 20 seconds. */
const registryTimeout_ms = 30_000;

/** Whether it can be part of an API path. The daemon says what is wrong with others. */
export function isImageName(image: string): boolean {
  return /^[a-z0-9][\w.:/-]*(@sha256:[0-9a-f]{64})?$/.test(image) && !image.includes('..');
}

export interface RegistryImage {
  /** Why there is no image. */
  failure?: RegistryFailure;
  Descriptor?: { digest?: string };
  Platforms?: { architecture?: string; os?: string }[] | null;
}

/**
 * Asks the image's registry, through the daemon. `failure` if it does not have the image, or does not answer; `local` if the name stands for an image that was
 * built or loaded on a node, unless `alsoIfLocal`.
 */
export async function findInRegistry(
  context: CommandContext,
  image: string,
  auth: string | undefined,
  alsoIfLocal = false,
): Promise<RegistryImage | 'local' | undefined> {
  const headers = auth === undefined ? undefined : { 'X-Registry-Auth': auth };
  const query = { registry: alsoIfLocal || undefined };
  return context.client
    .get<RegistryImage>(`/distribution/${image}/json`, { headers, query, timeout_ms: registryTimeout_ms })
    .catch((thrown) => {
      if (!(thrown instanceof DaemonError))
        return ignoreFailure(thrown) ?? { failure: classifyFailure(500, messageOf(thrown)) };
      return thrown.status === 409 ? 'local' : { failure: classifyFailure(thrown.status, thrown.answer) };
    });
}

interface Inspected extends OriginFields {
  Id?: string;
  Os?: string;
  Architecture?: string;
  Config?: { Labels?: Record<string, string> | null } | null;
}

/** An image on the engine of the daemon's node. */
export interface EngineImage {
  id: string;
  platform: { OS: string; Architecture?: string };
  /**
   * Whether it was built or loaded there. The containerd image store assigns digests to all images, and its older versions do not report where they came
   * from: `unknown`.
   */
  origin: 'built' | 'unknown' | 'elsewhere';
  /** Whether it was built for a stack, here or before it was pushed. */
  isStackBuild: boolean;
}

export async function findOnEngine(context: CommandContext, image: string): Promise<EngineImage | undefined> {
  const call = { version: 'v1.55', timeout_ms };
  const found = await context.client.get<Inspected | undefined>(`/images/${image}/json`, call).catch(ignoreFailure);
  if (found === undefined) return undefined;
  const origin = await originOf(image, found, () => apiVersionOf(context));
  return {
    id: found.Id ?? '',
    platform: requiredPlatform(found.Os ?? '', found.Architecture ?? ''),
    origin: origin === 'local' ? 'built' : origin === 'unknown' ? origin : 'elsewhere',
    isStackBuild: found.Config?.Labels?.[buildLabel] !== undefined,
  };
}

/** The daemon offers no newer one than its engine. */
async function apiVersionOf({ client }: CommandContext): Promise<string> {
  const response = await client.stream('/_ping', { timeout_ms }).catch(ignoreFailure);
  return String(response?.resume().headers['api-version'] ?? '');
}

function ignoreFailure(thrown: unknown): undefined {
  if (!(thrown instanceof CliError) || thrown instanceof DaemonUnreachableError) throw thrown;
}
