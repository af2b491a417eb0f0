import { isDeepStrictEqual } from 'node:util';
import type { ImageQuestion } from '../../manager/images/choose-image.js';
import { decidePin, nextImageFallback, type PinDecision } from '../../manager/images/decide-pin.js';
import { replacesTasks } from '../../manager/reconcile/updates/replaces-tasks.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { isRolledBackDigest } from '../../model/service/image-following.js';
import { isMovableName } from '../../model/service/image-name.js';
import { describePin, imageNameOf, keyReference } from '../../model/service/image-pin.js';
import type { RegistryFailure } from '../../model/service/registry-failure.js';
import { runsCurrentImage } from '../../model/service/schedule-labels.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { Api, RequestContext } from '../http/request-context.js';
import { booleanParameter } from '../http/request-context.js';
import { isDryRun } from '../objects/dry-run.js';
import { askAboutImage, nameOfHolder, nodeImageNames, previousPin, wantsNewestImage } from './image-lookup.js';

const notAsked = async (): Promise<RegistryFailure> => ({ kind: 'failed', message: 'not asked' });

/**
 * Sets the image pin (src/model/service/image-pin.ts) and `ImageFallback` of a service that is to be stored, and returns warnings. `current`: the service before
 * an update, whose pin the spec has so far. The name is looked up when all tasks are new anyway, except in a mere restart, or the client asks for it.
 */
export async function pinServiceImage(
  api: Api,
  context: RequestContext,
  view: View,
  service: Pick<Service, 'Spec' | 'RegistryAuth' | 'ImageFallback'>,
  current?: Service,
): Promise<string[]> {
  const { Spec: spec, RegistryAuth: auth } = service;
  const [nodes, template, image] = [nodeImageNames(api), spec?.TaskTemplate, imageNameOf(spec)];
  if (nodes === undefined || !spec || !template || !isMovableName(image)) return [];
  const own = template.ImagePin;
  const isWanted = (wantsNewestImage(context, image) || runsCurrentImage(spec.Labels)) && own !== null;
  const keepsPin = own !== null && booleanParameter(context, 'restart');
  const isPinnedAnew = isWanted || current === undefined || (replacesTasks(current, spec) && !keepsPin);
  const mayBeRebuilt = !own?.Digest && isDeepStrictEqual(spec.Mode, current?.Spec?.Mode);
  if (!isPinnedAnew && !mayBeRebuilt) return [];
  const previous = own ?? previousPin(view, image, current ? [current] : []);
  const question = await askAboutImage(api, nodes, { image, previous, auth });
  const decision = await decidePin(spec, isPinnedAnew ? question : { ...question, askRegistry: notAsked });
  const { pin } = decision;
  if (own?.Digest && isRolledBackDigest(current, pin?.Digest)) return [];
  const isSame = describePin(pin) === describePin(own);
  if (!isPinnedAnew) {
    const nodeID = isSame ? undefined : pin?.Images[0]?.NodeID;
    if (nodeID === undefined) return [];
    const namedAt_ms = question.found.find((one) => one.nodeID === nodeID)?.namedAt_ms ?? 0;
    if (own === null && !hasTaskFromBefore(view, current, namedAt_ms)) return [];
    return [
      `node ${nameOfHolder(view, nodeID)} has a newer image ${image} than the service runs: update it with --force to run that one`,
    ];
  }
  if (!isSame) template.ImagePin = pin;
  service.ImageFallback = nextImageFallback(current, decision);
  if (!isDryRun(context))
    await Promise.all((pin?.Images ?? []).map(({ NodeID, Key }) => nodes.keep(NodeID, keyReference(image, Key))));
  api.silentNodes?.set(image, question.silent);
  const ofSilence = api.silentNodes ? [] : silenceWarnings(view, new Map([[image, question.silent]]));
  return [...ofSilence, ...(await warningsAbout(view, image, decision, question))];
}

/** One for each node. `silent`: the IDs of those that did not answer, by the image that they were asked about. */
export function silenceWarnings(view: View, silent: ReadonlyMap<string, readonly string[]>): string[] {
  return Array.from(new Set([...silent.values()].flat()), (id) => {
    const images = abbreviatedList([...silent.keys()].filter((image) => silent.get(image)!.includes(id)));
    return `node ${nameOfHolder(view, id)} did not respond: if it has a newer image ${images}, that image is not used`;
  });
}

/** Whether an update leaves the tasks for whose different images the last one was paused. They have to be compared again before it is complete. */
export function keepsMixedImages(current: Service, spec: ServiceSpec): boolean {
  return hasReason(current.UpdateStatus, 'mixed-images') && !replacesTasks(current, spec);
}

/** Without a pin, only its age tells that a task may run an earlier image. */
function hasTaskFromBefore(view: View, service: Service | undefined, time_ms: number): boolean {
  return [...view.tasksOfService(service?.ID ?? '')].some(
    ({ Status }) => Status?.State === 'running' && Date.parse(Status.RunningAt) < time_ms,
  );
}

async function warningsAbout(
  view: View,
  image: string,
  { pin, fallback }: PinDecision,
  { found, askRegistry }: ImageQuestion,
): Promise<string[]> {
  const name = (nodeID: string) => `node ${nameOfHolder(view, nodeID)}`;
  const warnings: string[] = [];
  for (const { Platform, IsOutdated } of pin?.Images ?? [])
    if (IsOutdated) warnings.push(`image ${image} is new, but not for ${Platform}: tasks on such nodes will fail`);
  const chosen = found.find(({ nodeID }) => nodeID === pin?.Images[0]?.NodeID);
  if (fallback) {
    const used = chosen ? `the image on ${name(chosen.nodeID)}` : describePin(pin);
    return [
      ...warnings,
      `image ${image} could not be checked in its registry (${fallback.Cause}): using ${used}, which may be outdated`,
    ];
  }
  const current = chosen?.origin === 'unknown' ? await askRegistry() : undefined;
  if (chosen && typeof current === 'string' && current !== chosen.digest) {
    warnings.push(
      `image ${image} comes from ${name(chosen.nodeID)}, not from the registry: to run the registry's image, pull it there first`,
    );
  }
  return warnings;
}
