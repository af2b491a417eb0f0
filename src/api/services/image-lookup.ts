import { findLocalImages, type ImageQuestion } from '../../manager/images/choose-image.js';
import type { NodeImageNames } from '../../manager/images/image-offers.js';
import { ShoalError } from '../../model/errors.js';
import { isMovableName, normaliseImageName, repositoryOf } from '../../model/service/image-name.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import type { RegistryFailure } from '../../model/service/registry-failure.js';
import type { ImagePin, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { type RegistryLookup, registryWait_ms } from '../engine/registry-lookups.js';
import { type Api, booleanParameter, type RequestContext } from '../http/request-context.js';
import { decodeSegments } from '../http/request-path.js';
import { receivedRegistryAuth } from './registry-auth.js';

/** The last name that a client has looked up in its registry, by its connection; then by the request that follows there. */
const lookedUp = new WeakMap<object, string>();

/** Undefined on a worker. */
export function nodeImageNames(api: Api): NodeImageNames | undefined {
  return api.backend.manager()?.images;
}

/** Asks the nodes what they have under a familiar name. `auth`: the registry's credentials, or ''. */
export async function askAboutImage(
  api: Api,
  nodes: NodeImageNames,
  { image, previous, auth }: { image: string; previous: ImagePin | null; auth: string },
  wait_ms_min = registryWait_ms.short,
): Promise<ImageQuestion & { silent: string[]; lookUp(name: string): Promise<RegistryLookup> }> {
  const { clock, registries, registryDigests: lookups = new Map() } = api;
  const [now_ms, began_ms] = [clock.now(), clock.monotonic()];
  const { found, silent } = await nodes.lookUp(image);
  const isOfRegistry = !!previous?.Digest || found.some(({ origin }) => origin === 'pulled' || origin === 'pushed');
  const lookUp = (name: string): Promise<RegistryLookup> => {
    const left_ms = registryWait_ms.long - Math.floor((clock.monotonic() - began_ms) / 1000) * 1000;
    const wait_ms =
      (registries.responds(image) ?? isOfRegistry) ? Math.max(left_ms, registryWait_ms.short) : wait_ms_min;
    return lookups.getOrInsertComputed(`${name} ${auth}`, () => registries.lookUp(name, auth, wait_ms));
  };
  const askRegistry = async (digest?: string) => {
    if (digest === undefined) return (await lookUp(image)).result;
    return registries.hasSeen(image, digest) ? digest : (await lookUp(`${repositoryOf(image)}@${digest}`)).result;
  };
  return { found, silent, previous, askRegistry, lookUp, now_ms };
}

/**
 * Responds to a client's lookup of a tag, and returns false for any other request. Clients put the digest into a service, and keep the plain name if that
 * fails. So this throws `conflict` if the name stands for an image of a node, unless the request has `registry=true`.
 */
export async function serveImageLookup(api: Api, context: RequestContext): Promise<boolean> {
  if (context.request.method !== 'GET' || !/^\/distribution\/.+\/json$/.test(context.path)) return false;
  const image = normaliseImageName(decodeSegments(context.path).slice(1, -1).join('/'));
  const [nodes, view] = [nodeImageNames(api), api.backend.manager()?.view];
  if (!nodes || !view || !isMovableName(image)) return false;
  const previous = previousPin(view, image, view.list('Service'));
  const question = await askAboutImage(
    api,
    nodes,
    { image, previous, auth: receivedRegistryAuth(context) },
    registryWait_ms.client,
  );
  if (!booleanParameter(context, 'registry')) {
    lookedUp.set(context.request.socket, image);
    const [local] = await findLocalImages(question);
    if (local !== undefined) {
      throw new ShoalError(
        'conflict',
        `image ${image} was built or loaded on node ${nameOfHolder(view, local.nodeID)}: services run that image, not one from a registry`,
      );
    }
  }
  const { result, response } = await question.lookUp(image);
  if (response === undefined) throw new ShoalError('unavailable', (result as RegistryFailure).message);
  context.response.writeHead(response.status, { 'Content-Type': 'application/json' }).end(response.body);
  return true;
}

/**
 * Whether the client wants the newest image of the name although the spec may be the same. Docker's client shows that only by looking it up right before:
 * for `service update --image` and `stack deploy`, as `--resolve-image` says.
 */
export function wantsNewestImage(context: RequestContext, image: string): boolean {
  const { request } = context;
  const name = lookedUp.get(request) ?? lookedUp.get(request.socket) ?? '';
  lookedUp.delete(request.socket);
  lookedUp.set(request, name);
  return booleanParameter(context, 'resolveImage', name === image);
}

export function nameOfHolder(view: View, nodeID: string): string {
  return view.get('Node', nodeID)?.Description?.Hostname || nodeID;
}

/** The nodes of other services may be the only ones that still have the image. */
function pinOfOthers(view: View, image: string): ImagePin | null {
  let newest: ImagePin | null = null;
  for (const { Spec } of view.list('Service')) {
    const { ImagePin: pin, ContainerSpec } = Spec?.TaskTemplate ?? {};
    if (!pin?.Images.length || normaliseImageName(ContainerSpec?.Image ?? '') !== image) continue;
    if (pin.ChosenAt > (newest?.ChosenAt ?? 0)) newest = pin;
  }
  return newest;
}

/** What the name stood for, where a service has no pin for it: another's local image, or else the digest that one of `services` has. */
export function previousPin(view: View, image: string, services: Iterable<Service>): ImagePin | null {
  const ofOthers = pinOfOthers(view, image);
  if (ofOthers?.Images.some(({ Origin }) => Origin === undefined)) return ofOthers;
  for (const { Spec, LastChange, UpdatedAt } of services) {
    const [name = '', Digest] = imageNameOf(Spec).split('@');
    if (normaliseImageName(name) !== image) continue;
    if (Digest) return { Digest, Images: [], ChosenAt: Date.parse(LastChange?.At || UpdatedAt) || 0 };
    if (Spec?.TaskTemplate?.ImagePin?.Digest) return Spec.TaskTemplate.ImagePin;
  }
  return ofOthers;
}
