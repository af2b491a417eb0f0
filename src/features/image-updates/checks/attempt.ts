import type { OutsideAccess } from '../../../manager/controllers/controller.js';
import { messageOf } from '../../../model/errors.js';
import type { SeenImage } from '../../../model/types.js';
import type { RegistryWay } from '../../../model/web-request.js';
import { addressOfRepository } from '../registry/address.js';
import { digestOfTag, tagsOfRepository } from '../registry/client.js';
import { loginFor } from '../registry/login.js';
import { RegistryPause, RegistrySession, RegistryUnreachable, type SessionMemory } from '../registry/session.js';
import { newerVersions, newerWithOtherSuffix, versionFamilyOf } from '../versions.js';
import type { CheckNeed } from './needs.js';
import type { TaggedImage } from './question.js';

/** More than one, since the newest may have been rolled back. */
const newestVersions = 3;
/** Versions stay in a check while they grow old enough. Otherwise a project that releases often would never have one that is. */
const ageingVersions_max = 10;

export type ReachRegistry = (registry: string) => Promise<RegistryWay>;

export type CheckOutcome =
  | { images: TaggedImage[]; answeredFor: string[] }
  | { failure: string; pause?: RegistryPause | undefined; isUnreachable?: boolean };

/** Undefined: nobody outside the cluster can be asked. Without an engine's settings, registries are asked as any other server is. */
export function registryReachOf({ reachRegistry, askWeb }: OutsideAccess): ReachRegistry | undefined {
  return reachRegistry ?? (askWeb && (async () => ({ ask: askWeb, isInsecure: false })));
}

/** Asks the registry once. `seen`: the images of the last answer. Never rejects. */
export async function attemptCheck(
  need: CheckNeed,
  seen: readonly SeenImage[],
  { reach, memory, now }: { reach: ReachRegistry; memory: SessionMemory; now: () => number },
): Promise<CheckOutcome> {
  try {
    const address = addressOfRepository(need.repository);
    const login = loginFor(address.registry, need.login);
    const session = new RegistrySession({ address, login, way: await reach(address.registry), memory, now });
    const images: TaggedImage[] = [];
    for (const tag of await tagsToAsk(session, need, seen))
      images.push({ tag, digest: await digestOfTag(session, tag) });
    // Also what a proxy says while the registry behind it is away, so the ages of images must outlast it.
    if (images.every(({ digest }) => digest === ''))
      return { failure: `${address.registry} has no ${need.repository}:${images[0]?.tag}` };
    return { images, answeredFor: [...need.presents.keys()] };
  } catch (error) {
    const pause = error instanceof RegistryPause ? error : undefined;
    return { failure: messageOf(error), pause, isUnreachable: error instanceof RegistryUnreachable };
  }
}

async function tagsToAsk(
  session: RegistrySession,
  { presents, step, waitsForAge }: CheckNeed,
  seen: readonly SeenImage[],
): Promise<Set<string>> {
  const own = new Set(Array.from(presents.values(), ({ tag }) => tag));
  if (step === undefined) return own;
  const family = versionFamilyOf([...own][0] ?? '', step);
  const listed = await tagsOfRepository(session, (tag) => versionFamilyOf(tag, step) === family);
  const ageing = new Set(waitsForAge ? seen.map(({ Tag }) => Tag) : []);
  const newer = [...own].flatMap((present) => {
    const versions = newerVersions(present, step, listed);
    const other = newerWithOtherSuffix(versions[0] ?? present, step, listed);
    return [
      ...(other ? [other] : []),
      ...versions.slice(0, newestVersions),
      ...versions.filter((tag) => ageing.has(tag)).slice(-ageingVersions_max),
    ];
  });
  return new Set([...own, ...newer]);
}
