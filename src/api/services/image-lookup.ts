import { findLocalImages, type ImageQuestion } from '../../manager/images/choose-image.js';
import type { NodeImageNames } from '../../manager/images/image-offers.js';
import { startDeadline } from '../../model/async/stall-tolerant-clock.js';
import { ShoalError } from '../../model/errors.js';
import { isEnabled } from '../../model/feature-level.js';
import { isMovableName, normaliseImageName, repositoryOf } from '../../model/service/image-name.js';
import type { ImagePin } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { readResponse, sendSafeRequest } from '../engine/engine-request.js';
import { type Api, booleanParameter, type RequestContext } from '../http/request-context.js';
import { decodeSegments } from '../http/request-path.js';
import { receivedRegistryAuth } from './registry-auth.js';

/** A registry that cannot be reached must not hold up a deployment. */
const registryTimeout_ms = 3_000;

/** The last name that a client has looked up in its registry, by its connection; then by the request that follows there. */
const lookedUp = new WeakMap<object, string>();

/** Undefined where images are not pinned: on a worker, and until all managers are upgraded. */
export function nodeImageNames(api: Api): NodeImageNames | undefined {
  const manager = api.backend.manager();
  return manager && isEnabled('image-pins', manager.view.cluster()) ? manager.images : undefined;
}

/** Asks the nodes what they have under a familiar name. `own`: the pin that the service has for it. `auth`: the registry's login, or ''. */
export async function askAboutImage(
  api: Api,
  nodes: NodeImageNames,
  view: View,
  { image, own, auth }: { image: string; own: ImagePin | null; auth: string },
): Promise<ImageQuestion & { silent: string[] }> {
  const now_ms = api.clock.now();
  const answers = api.registryDigests ?? new Map<string, Promise<string | undefined>>();
  const askRegistry = (digest?: string) => {
    const name = digest === undefined ? image : `${repositoryOf(image)}@${digest}`;
    const key = `${name} ${auth}`;
    if (!answers.has(key)) answers.set(key, registryDigest(api, name, auth));
    return answers.get(key)!;
  };
  return { ...(await nodes.lookUp(image)), previous: own ?? pinOfOthers(view, image), askRegistry, now_ms };
}

/**
 * Call before a request goes to the engine. Clients look an image up in its registry to put its digest into a service, and keep the plain name if that fails.
 * So this throws `conflict` if the name stands for an image of a node, unless the request has `registry=true`.
 */
export async function protectLocalImage(api: Api, context: RequestContext): Promise<void> {
  if (context.request.method !== 'GET' || !/^\/distribution\/.+\/json$/.test(context.path)) return;
  const image = normaliseImageName(decodeSegments(context.path).slice(1, -1).join('/'));
  const [nodes, view] = [nodeImageNames(api), api.backend.manager()?.view];
  if (!nodes || !view || !isMovableName(image) || booleanParameter(context, 'registry')) return;
  lookedUp.set(context.request.socket, image);
  const question = await askAboutImage(api, nodes, view, { image, own: null, auth: receivedRegistryAuth(context) });
  const [local] = await findLocalImages(question);
  if (local === undefined) return;
  throw new ShoalError(
    'conflict',
    `image ${image} was built or loaded on node ${nameOfHolder(view, local.nodeID)}: services run that one, not a registry's`,
  );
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

/** Asks through this node's engine. Undefined if the registry does not have the image, or does not answer. */
export async function registryDigest(api: Api, image: string, auth: string): Promise<string | undefined> {
  const call = new AbortController();
  const cancel = startDeadline(api.clock, registryTimeout_ms, () => call.abort());
  try {
    const response = await sendSafeRequest(api.engines.local.connect, {
      method: 'GET',
      path: `/distribution/${encodeURI(image)}/json`,
      headers: auth === '' ? {} : { 'X-Registry-Auth': auth },
      signal: call.signal,
    });
    const digest: unknown = JSON.parse(String(await readResponse(response))).Descriptor?.digest;
    return typeof digest === 'string' && /^sha256:[0-9a-f]{64}$/.test(digest) ? digest : undefined;
  } catch (error) {
    api.log.debug('a registry does not tell the digest of an image', { image, reason: String(error) });
    return undefined;
  } finally {
    cancel();
    call.abort();
  }
}
