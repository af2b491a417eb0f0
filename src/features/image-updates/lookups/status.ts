import { imageFallbackOf } from '../../../manager/images/decide-pin.js';
import { type FeatureStatus, serviceProblem } from '../../../manager/status/judgement.js';
import { imageNameOf } from '../../../model/service/image-pin.js';
import { hasSchedule } from '../../../model/service/schedule-labels.js';

export const imageFallbackStatus: FeatureStatus = {
  judge(found, { service }) {
    const fallback = imageFallbackOf(service);
    if (!fallback?.IsKept && !fallback?.IsOutdated) return found;
    const [{ Name, Labels }, image] = [service.Spec!, imageNameOf(service.Spec)];
    const forceStartsRun = hasSchedule(Labels);
    const problem = serviceProblem('image-fallback', service, {
      Severity: 'warning',
      Message: fallback.IsOutdated
        ? `${Name} did not get the current image ${image} of its registry`
        : `${Name} may have an outdated image ${image}`,
      Details: `The lookup in the registry failed: ${fallback.Cause}`,
      Remedy: fallback.IsOutdated
        ? 'The registry responds again. To deploy its image:'
        : 'You can wait: the leader repeats the lookup for a day, until the registry confirms the image. If the credentials have expired, log in again and add --with-registry-auth to the command below. To try now, which replaces running tasks:',
      Command: `shoal service update ${forceStartsRun ? `--image ${image}` : '--force'} ${Name}`,
      Facts: { image },
    });
    return { ...found, problems: [...found.problems, problem] };
  },
};
