import { repositoryOf } from './image-name.js';

/**
 * Where an image under some name came from.
 *
 * - `local`: built, loaded, imported, committed, or tagged from another repository. A registry may have something else under the name.
 * - `pushed`: named on the node, and its registry has it too.
 * - `pulled`: from the registry.
 * - `unknown`: the containerd image store gives every image a digest, and tells more only from API 1.53 on.
 */
export type ImageOrigin = 'local' | 'pushed' | 'pulled' | 'unknown';

/** The parts of an engine's answer about an image that tell its origin. */
export interface OriginFields {
  RepoDigests?: string[] | null;
  Metadata?: { LastTagTime?: string };
  /** Of the containerd image store. */
  Descriptor?: object | null;
  /** Left out for an image that was neither pulled nor built by BuildKit. */
  Identity?: { Pull?: { Repository?: string }[] | null; Build?: unknown[] | null } | null;
}

const identityMinor = 53;

/** `apiVersion` gives the version of the API that answered, such as `1.53`. It is called only where the answer leaves a doubt. */
export async function originOf(
  name: string,
  image: OriginFields,
  apiVersion: () => Promise<string>,
): Promise<ImageOrigin> {
  const { Identity, Descriptor } = image;
  if (Identity) {
    if (!Identity.Pull?.some(({ Repository = '' }) => isOfRepository(name, Repository))) return 'local';
    return Identity.Build?.length ? 'pushed' : 'pulled';
  }
  if (Descriptor) return Number((await apiVersion()).split('.')[1]) >= identityMinor ? 'local' : 'unknown';
  if (digestOf(name, image) === '') return 'local';
  return taggedAt_ms(image) > 0 ? 'pushed' : 'pulled'; // the classic store notes no time for a pull
}

/** The digest by which the engine knows the image in the repository of `name`; '' if there is none. */
export function digestOf(name: string, { RepoDigests }: OriginFields): string {
  return RepoDigests?.find((other) => isOfRepository(name, other))?.split('@')[1] ?? '';
}

/** In milliseconds since 1970; 0 if the engine does not say. */
export function taggedAt_ms({ Metadata }: OriginFields): number {
  return Math.max(0, Date.parse(Metadata?.LastTagTime ?? '') || 0);
}

/** An ID names no repository, so that any will do. */
function isOfRepository(name: string, other: string): boolean {
  return name.startsWith('sha256:') || repositoryOf(name) === repositoryOf(other);
}
