import { nextImageFallback } from '../../manager/images/decide-pin.js';
import { isMovableName } from '../../model/service/image-name.js';
import { describePin, imageNameOf } from '../../model/service/image-pin.js';
import { runsCurrentImage } from '../../model/service/schedule-labels.js';
import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { LeaderLookups } from '../image-updates/lookups/leader-lookups.js';

/** The service with the image for the run that is due. Undefined while that is being looked up. */
export function withImageOfRun(
  view: View,
  service: Service,
  now: number,
  lookups?: LeaderLookups,
): Service | undefined {
  const [spec, template] = [service.Spec!, service.Spec!.TaskTemplate!];
  if (!lookups || !runsCurrentImage(spec.Labels) || !isMovableName(imageNameOf(spec))) return service;
  const decision = lookups.poll(view, service, now);
  if (decision === undefined) return undefined;
  const isSame = describePin(decision.pin) === describePin(template.ImagePin);
  return {
    ...service,
    Spec: isSame ? spec : { ...spec, TaskTemplate: { ...template, ImagePin: decision.pin } },
    ImageFallback: nextImageFallback(service, decision),
  };
}
