import { builtImageName } from '../../compose/names.js';
import { matchesStack } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import { buildLabel, copyName, normaliseImageName, repositoryOf } from '../../model/service/image-name.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { restorableSpecs } from '../../store/restorable-specs.js';
import type { View } from '../../store/view.js';
import type { Caller } from '../access/caller.js';
import { limitedError } from '../access/volume-rules.js';
import { getJSON } from '../engine/engine-request.js';
import type { EngineConnections } from '../engine/engine-router.js';
import { type Api, requireManager } from '../http/request-context.js';
import { existingStacks, isKeptApart } from '../volumes/volume-stacks.js';

// A node's own image outranks the registry's. So whoever can name a build `nginx` or `restic/restic` decides what other stacks, and Shoal itself, run.

/** Without a comma, which the builder takes for a list of names. */
const plainName = /^[a-z\d][\w.:/-]*$/;

/** Throws `forbidden` unless each name is of a build of the caller's stacks, or is one that nobody else uses. `imageID`: if it is known yet. */
export async function authorizeImageNames(
  api: Api,
  engine: EngineConnections,
  caller: Caller,
  stack: string,
  names: readonly string[],
  imageID = '',
): Promise<void> {
  if (names.length === 0) throw limitedError(caller, 'a build needs an image name');
  const [view, tags] = await Promise.all([requireManager(api).read(), listTags(engine)]);
  const isOwn = (tag: { stack: string }) => matchesStack(caller.stack, tag.stack);
  for (const name of names.map(normaliseImageName)) {
    const repository = repositoryOf(name);
    const known = tags.filter((tag) => repositoryOf(tag.name) === repository);
    const same = known.find((tag) => tag.name === name);
    // An admin may have named a stack's build `postgres:shop`, which must not open `postgres:17`.
    const takesNewTag = () =>
      name === copyName(`${name}@${imageID}`) ||
      ((repository.includes('/') || repository.startsWith(prefixOf(stack))) &&
        !isUsedByOthers(caller, view, repository));
    const isAllowed =
      known.length === 0
        ? isFreeFor(caller, view, stack, repository)
        : same
          ? isOwn(same)
          : known.some(isOwn) && takesNewTag();
    if (isAllowed && plainName.test(name)) continue;
    throw limitedError(
      caller,
      `it cannot name a build ${name}, which others may use. Set "image:" to an unused name that begins with ${prefixOf(stack)}, or ask an admin to deploy the first build`,
    );
  }
}

const prefixOf = (stack: string) => builtImageName(stack, '');

function isFreeFor(caller: Caller, view: View, stack: string, repository: string): boolean {
  const prefix = prefixOf(stack);
  if (!repository.startsWith(prefix) || /^shoal-|\//.test(repository)) return false;
  const isOthers = (other = '') => !matchesStack(caller.stack, other);
  // `shop-eu-web` is also the name of `web` in the stack `shop-eu`, which may have nothing but a token so far.
  const possible = Array.from(repository.matchAll(/-/g), ({ index }) => repository.slice(0, index));
  const rivals = [...existingStacks(view), ...possible.filter((other) => isKeptApart(view, other, stack))];
  const isCloser = (other: string) => repository.startsWith(other) && other.length >= prefix.length;
  return !rivals.filter(isOthers).map(prefixOf).some(isCloser) && !isUsedByOthers(caller, view, repository);
}

const isUsedByOthers = ({ stack }: Caller, view: View, repository: string) =>
  [...restorableSpecs(view)].some(
    (spec) => !matchesStack(stack, spec.Labels[stackLabel] ?? '') && repositoryOf(imageNameOf(spec)) === repository,
  );

/** The names of an engine's images, each with the stack that it was built for, or ''. */
async function listTags({ keepAlive, watch }: EngineConnections): Promise<{ name: string; stack: string }[]> {
  const { body } = await watch.waitFor(getJSON(keepAlive, '/images/json'));
  if (!Array.isArray(body)) throw new ShoalError('unavailable', 'the engine did not list its images');
  return (body as { RepoTags?: string[]; Labels?: Record<string, string> }[]).flatMap(({ RepoTags, Labels }) =>
    (RepoTags ?? []).map((tag) => ({ name: normaliseImageName(tag), stack: Labels?.[buildLabel] ?? '' })),
  );
}
