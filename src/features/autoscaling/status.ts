import { atRest, type FeatureStatus, serviceProblem } from '../../manager/status/judgement.js';
import { scaleLabels } from './labels.js';
import { scalePolicyOf } from './scale-policy.js';

export const autoscalingStatus: FeatureStatus = {
  judge(found, { service }) {
    const policy = scalePolicyOf(service.Spec);
    if (policy?.min === 0 && found.health.Desired === 0) return atRest(found, 'idle', 'the next connection starts it');
    if (policy === undefined || service.ScaleStatus?.State !== 'at-maximum') return found;
    const problem = serviceProblem('at-maximum', service, {
      Severity: 'warning',
      Message: `${found.health.Name} needs more replicas than its maximum of ${policy.max}`,
      Remedy: 'Allow more, or raise its targets.',
      Command: `shoal service update --label-add ${scaleLabels.max}=NUMBER ${found.health.Name}`,
      Facts: { max: String(policy.max) },
    });
    return { ...found, problems: [...found.problems, problem] };
  },
  gauges: {
    shoal_service_min_replicas: {
      help: 'The fewest replicas that autoscaling may give a service',
      read: ({ Spec }) => scalePolicyOf(Spec)?.min,
    },
    shoal_service_max_replicas: {
      help: 'The most replicas that autoscaling may give a service',
      read: ({ Spec }) => scalePolicyOf(Spec)?.max,
    },
    shoal_service_scale_state: {
      help: 'Autoscaled services by their state: active, idle, at-maximum or unmeasured',
      isState: true,
      read: ({ Spec, ScaleStatus }) => scalePolicyOf(Spec) && ScaleStatus?.State,
    },
  },
};
