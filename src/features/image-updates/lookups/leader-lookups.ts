import type { ControllerInputs } from '../../../manager/controllers/controller.js';
import { RunningSteps } from '../../../manager/controllers/running-steps.js';
import type { RegistryResult } from '../../../manager/images/choose-image.js';
import { decidePin, type PinDecision } from '../../../manager/images/decide-pin.js';
import type { NodeImageNames } from '../../../manager/images/image-offers.js';
import { codeOf, messageOf } from '../../../model/errors.js';
import { registryOf } from '../../../model/service/image-name.js';
import { imageNameOf, keyReference } from '../../../model/service/image-pin.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { type ReachRegistry, registryReachOf } from '../checks/attempt.js';
import { pause_ms_max, registryPauses } from '../checks/record.js';
import { addressOfRepository } from '../registry/address.js';
import { digestOfTag } from '../registry/client.js';
import { loginFor } from '../registry/login.js';
import { pauseMessage, RegistryPause, RegistrySession, RegistryUnreachable } from '../registry/session.js';
import { imageOfSpec } from '../spec-image.js';

/** Undefined: nodes or registries cannot be asked, as in a dry run. */
export function createLeaderLookups(inputs: ControllerInputs): LeaderLookups | undefined {
  const reach = registryReachOf(inputs);
  return reach && inputs.images && new LeaderLookups(inputs.images, reach);
}

/** Finds the pin that a deployment would give a service now, beside a controller's plans. Registries get HEAD requests, which count as no pulls. */
export class LeaderLookups {
  readonly #steps = new RunningSteps<PinDecision & { wait_ms?: undefined }>();
  /** By registry. */
  readonly #pausedUntil_ms = new Map<string, number>();

  constructor(
    private readonly nodes: NodeImageNames,
    private readonly reach: ReachRegistry,
  ) {}

  /** For a service whose image is named by a tag. Undefined: call again after `RunningSteps.poll_ms`. Each decision is returned once. */
  poll(view: View, service: Service, now_ms: number): PinDecision | undefined {
    const { ID, Version } = service;
    if (this.#steps.isRunning(ID)) return undefined;
    const decision = this.#steps.outcome(ID, Version?.Index);
    this.#steps.keepOnly((id) => id !== ID && view.get('Service', id) !== undefined);
    if (!decision)
      this.#steps.start(
        ID,
        Version?.Index,
        () => now_ms,
        () => this.#decide(view, service, now_ms),
      );
    return decision;
  }

  async #decide(view: View, service: Service, now_ms: number): Promise<PinDecision> {
    const [spec, image] = [service.Spec!, imageNameOf(service.Spec)];
    const results = new Map<string | undefined, Promise<RegistryResult>>();
    const askRegistry = (digest?: string) =>
      results.getOrInsertComputed(digest, () => this.#askRegistry(view, service, now_ms, digest));
    const { found } = await this.nodes.lookUp(image);
    const decision = await decidePin(spec, { found, previous: spec.TaskTemplate!.ImagePin, askRegistry, now_ms });
    for (const { NodeID, Key } of decision.pin?.Images ?? []) await this.nodes.keep(NodeID, keyReference(image, Key));
    return decision;
  }

  async #askRegistry(
    view: View,
    { Spec, RegistryAuth }: Service,
    now_ms: number,
    digest?: string,
  ): Promise<RegistryResult> {
    const registry = registryOf(imageNameOf(Spec));
    if (
      now_ms < (this.#pausedUntil_ms.get(registry) ?? 0) ||
      registryPauses(view.list('ImageCheck'), now_ms).has(registry)
    )
      return { kind: 'failed', message: pauseMessage(registry) };
    try {
      const { repository, tag } = imageOfSpec(Spec)!;
      const address = addressOfRepository(repository);
      const [login, way] = [loginFor(registry, RegistryAuth), await this.reach(registry)];
      const session = new RegistrySession({ address, login, way, memory: {}, now: () => 0 });
      const message = `${registry} has no ${repository}:${tag}`;
      return (await digestOfTag(session, digest ?? tag)) || { kind: 'missing', message };
    } catch (error) {
      if (error instanceof RegistryPause)
        this.#pausedUntil_ms.set(registry, now_ms + Math.min(error.wait_ms ?? 0, pause_ms_max));
      if (error instanceof RegistryUnreachable) return { kind: 'unreachable', message: error.message };
      return { kind: codeOf(error) === 'unauthorized' ? 'denied' : 'failed', message: messageOf(error) };
    }
  }
}
