import { ClaimOwners } from '../../manager/access/claims.js';
import type { NamedImage, RegistryResult } from '../../manager/images/choose-image.js';
import { matchesStack } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import { isVersionName, normaliseImageName, repositoryOf } from '../../model/service/image-name.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { isUsualForLocalImage } from '../../model/service/registry-failure.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import { restorableSpecs } from '../../store/restorable-specs.js';
import { type View, wholeView } from '../../store/view.js';
import { engineOfBuilder } from '../builds/builders.js';
import { getJSON } from '../engine/engine-request.js';
import { registryWait_ms } from '../engine/registry-lookups.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import { askAboutImage, nameOfHolder, nodeImageNames } from '../services/image-lookup.js';
import { existingStacks } from '../volumes/volume-stacks.js';
import { limitedError } from './volume-rules.js';

// An engine runs any image that it has, without credentials, and nodes copy images to each other. So a caller who is limited to stacks gets only:
// what these stacks have had, what was built for them, what an admin has put on a node for no stack, and what a registry gives to the caller.

/** Engines also accept the beginning of an ID. Without `sha256:`, that is refused as a name that exists nowhere. */
const imageID = /^sha256:[0-9a-f]+$/;

const isPinnedToNodes = (spec: ServiceSpec | null) => Boolean(spec?.TaskTemplate?.ImagePin?.Images.length);

/** Throws `forbidden`. Call it once the image is pinned. `view`: the caller's. */
export async function authorizeImage(
  api: Api,
  context: RequestContext,
  view: View,
  { Spec, RegistryAuth: auth }: Pick<Service, 'Spec' | 'RegistryAuth'>,
): Promise<void> {
  const { caller } = context;
  const [nodes, image] = [nodeImageNames(api), imageNameOf(Spec)];
  if (!view.stackLimit || nodes === undefined) return;
  const known = [...restorableSpecs(view)].filter((one) => repositoryOf(imageNameOf(one)) === repositoryOf(image));
  // Somebody may have built an image under a name that used to be the registry's.
  if (known.some((one) => imageNameOf(one) === image && (isPinnedToNodes(one) || !isPinnedToNodes(Spec)))) return;
  if (imageID.test(image)) throw limitedError(caller, `name the image ${image} by its repository, not by its ID`);

  const question = await askAboutImage(api, nodes, { image, previous: null, auth }, registryWait_ms.client);
  const unseen = Spec?.TaskTemplate?.ImagePin?.Images.find(({ NodeID }) => question.silent.includes(NodeID));
  if (unseen) {
    const node = nameOfHolder(view, unseen.NodeID);
    throw new ShoalError('unavailable', `node ${node}, which has the image ${image}, did not respond; try again`);
  }
  const access = new ImageAccess(wholeView(view), caller.stack, image, known.length > 0);
  const doubtful = question.found.filter((one) => !access.needsNoRegistry(one));
  // A dry run comes before the stack's builds.
  if (doubtful.length === 0 && (question.found.length > 0 || api.isDryDeployment)) return;
  const { result } = await question.lookUp(image);
  // Tasks then run the registry's image, whatever nodes have under its name.
  if (result === Spec?.TaskTemplate?.ImagePin?.Digest) return;
  // Copies have no digest of their own.
  const isInRegistry = ({ key, isCopy }: NamedImage) =>
    (isCopy && result === image.split('@')[1]) ||
    question.found.some((one) => one.key === key && one.digest === result);
  // An image that nobody has yet would run as soon as its owner brings it to a node.
  if (
    doubtful.length > 0
      ? doubtful.every((one) => isInRegistry(one) || access.allows(one, result))
      : access.mayPull(result)
  )
    return;
  const cause =
    typeof result === 'string'
      ? 'a node has another image under that name'
      : `the registry lookup failed: ${result.message}`;
  throw limitedError(
    caller,
    `the image ${image} was not built for them, and ${cause}. Check its name, send your credentials with --with-registry-auth, or ask an admin to deploy it`,
  );
}

/** Whether the builder has an image of that name which no registry provides, and which a build for the stack may read. */
export async function isLocalBaseImage(api: Api, stack: string, name: string, builderID: string): Promise<boolean> {
  const [image, nodes] = [normaliseImageName(name), nodeImageNames(api)];
  const { keepAlive, watch } = await engineOfBuilder(api, builderID);
  const { body } = await watch.waitFor(getJSON(keepAlive, `/images/${encodeURI(image)}/json`));
  const { RepoTags, Config } = Object(body) as { RepoTags?: string[]; Config?: { OnBuild?: string[] } };
  // The image's ONBUILD instructions could name others.
  if (!nodes || !RepoTags?.map(normaliseImageName).includes(image) || Config?.OnBuild?.length) return false;
  const question = await askAboutImage(api, nodes, { image, previous: null, auth: '' }, registryWait_ms.client);
  if (question.found.length === 0 || question.silent.includes(builderID)) return false;
  const access = new ImageAccess(wholeView(requireManager(api).view), stack, image, false);
  const doubtful = question.found.filter((one) => !access.needsNoRegistry(one));
  if (doubtful.some(({ origin }) => origin !== 'unknown')) return false;
  if (doubtful.length === 0) return true;
  const { result } = await question.lookUp(image);
  return typeof result !== 'string' && doubtful.every((one) => access.allows(one, result));
}

/** Judges what the nodes have under one name. */
class ImageAccess {
  readonly #view: View;
  readonly #stacks: string;
  readonly #image: string;
  /** The stacks have had an image of the same repository. */
  readonly #hasRepository: boolean;

  constructor(view: View, stacks: string, image: string, hasRepository: boolean) {
    this.#view = view;
    this.#stacks = stacks;
    this.#image = image;
    this.#hasRepository = hasRepository;
  }

  needsNoRegistry(found: NamedImage): boolean {
    if (found.builtFor) return matchesStack(this.#stacks, found.builtFor);
    return found.origin === 'local' && this.#mayBeShared();
  }

  /** An outage of the registry, or a push that has not finished, does not stop a release from the stacks' own repository. Only the registry can tell a digest from the ID of any other image. */
  mayPull(result: RegistryResult): boolean {
    if (typeof result === 'string') return true;
    return this.#hasRepository && !this.#image.includes('@') && result.kind !== 'denied';
  }

  allows({ origin, digest, builtFor, isCopy }: NamedImage, result: RegistryResult): boolean {
    // Without a digest in this repository, it was found by its ID.
    if (origin === 'local' || (digest === '' && !isCopy)) return false;
    if (origin === 'pulled') return this.mayPull(result);
    if (builtFor) return false;
    if (typeof result === 'string' || this.mayPull(result)) return true;
    // Some engines cannot tell a loaded image from a pulled one.
    if (origin !== 'unknown' || !isUsualForLocalImage(result, this.#image) || !this.#mayBeShared()) return false;
    return !ClaimOwners.of(this.#view).belongsToOthers(this.#stacks, {
      Kind: 'repository',
      Value: repositoryOf(this.#image),
    });
  }

  /** Builds without a label, such as those of Docker Compose, tell their stack only by their name: STACK-SERVICE. */
  #mayBeShared(): boolean {
    if (this.#image.includes('@') || isVersionName(this.#image)) return false;
    const [owner] = [...existingStacks(this.#view)]
      .filter((stack) => ['-', '_'].some((separator) => this.#image.startsWith(stack.toLowerCase() + separator)))
      .sort((a, b) => b.length - a.length);
    return owner === undefined || matchesStack(this.#stacks, owner);
  }
}
