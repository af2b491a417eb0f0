import { isDeepStrictEqual } from 'node:util';
import type { FeatureController } from '../../manager/controllers/controller.js';
import { replacesTasks } from '../../manager/reconcile/updates/replaces-tasks.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import type { ServiceUpdate } from '../../manager/services/service-rules.js';
import { complete } from '../../model/encoding/codec.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Service } from '../../model/types.js';
import { deploymentsOf, specIn } from '../stacks/history/entries.js';
import { withImageNamed } from './spec-image.js';

// Only its tasks know which image a service without a pin runs. When an update replaces them, the specs that a rollback restores get that digest.

export function withObservedPin(after: Service, { view, before, now }: ServiceUpdate): Service {
  const template = before.Spec?.TaskTemplate;
  if (!template || template.ImagePin || !isDeepStrictEqual(template, after.PreviousSpec?.TaskTemplate)) return after;
  const image = template.ContainerSpec?.Image ?? '';
  const Digest = [...view.tasksOfService(before.ID)]
    .filter(({ Spec, Status }) => Status?.ImageDigest && Spec?.ContainerSpec?.Image === image)
    .sort((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt))[0]?.Status?.ImageDigest;
  if (!Digest || !replacesTasks(before, after.Spec!)) return after;
  const pin = { Digest, Images: [], ChosenAt: now, IsObserved: true };
  return { ...after, PreviousSpec: withImageNamed(after.PreviousSpec!, image, pin) };
}

const observedPinOf = (service: Service | undefined) => {
  const pin = service?.PreviousSpec?.TaskTemplate?.ImagePin;
  return pin?.IsObserved ? pin : undefined;
};

/** Copies these pins into the earlier entries of their stacks' histories. */
export const createObservedPinController: FeatureController = () => ({
  name: 'observed-pins',
  concerns: ({ kind, after }) => kind === 'Service' && observedPinOf(after as Service | undefined) !== undefined,
  plan(view, now) {
    for (const service of view.list('Service')) {
      const pin = observedPinOf(service);
      if (!pin) continue;
      const Operations = deploymentsOf(view, stackOf(service)).flatMap((stored) => {
        const spec = specIn(stored, service.Spec!.Name);
        const isSame = imageNameOf(spec) === imageNameOf(service.PreviousSpec);
        if (!isSame || spec!.TaskTemplate!.ImagePin || Date.parse(stored.CreatedAt) >= pin.ChosenAt) return [];
        const entry = complete('Deployment', stored);
        specIn(entry, service.Spec!.Name)!.TaskTemplate!.ImagePin = pin;
        return updateIfUnchanged('Deployment', entry);
      });
      if (Operations.length > 0)
        return { transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }], wakeAt: now };
    }
    return { transactions: [], wakeAt: undefined };
  },
});
