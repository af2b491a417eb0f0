import type { LabelMap } from '../../model/labels/label-row.js';
import { isUnscheduledJob } from '../../model/service/release-jobs.js';
import type { ServiceSpec } from '../../model/types.js';
import { remembersImages } from './followed-image.js';
import { followPolicyOf, imageLabels } from './labels.js';

const { follow, action, window, timezone, interval, backup } = imageLabels;
const watchtower = 'com.centurylinklabs.watchtower.';
const politeInterval_ms = 60_000;

/** About labels that do not do what their owner may believe. */
export function followWarnings(spec: ServiceSpec): string[] {
  const { Name, Labels, UpdateConfig } = spec;
  if (!remembersImages(spec))
    return otherUpdaterWarnings(Name, { ...spec.TaskTemplate?.ContainerSpec?.Labels, ...Labels });
  const policy = followPolicyOf(spec);
  if (policy === undefined) return [];
  const warnings: string[] = [];
  if (policy.interval_ms < politeInterval_ms)
    warnings.push(`${interval} of ${Name} is less than a minute: public registries rate limit such frequent checks`);
  if (timezone.name in Labels && policy.window === undefined)
    warnings.push(`${timezone} has no effect on ${Name} without ${window}`);
  if (policy.action === 'report') {
    const idle = [window, backup].filter(({ name }) => name in Labels);
    return [...warnings, ...idle.map((row) => `${row} has no effect on ${Name} with ${action}=report`)];
  }
  if (isUnscheduledJob(spec)) warnings.push(`job ${Name} runs again with each newer image: it has the label ${follow}`);
  else if (UpdateConfig?.FailureAction === 'continue')
    warnings.push(`a broken newer image replaces all tasks of ${Name}: the failure action of its updates is continue`);
  return warnings;
}

/** Labels that exempt a service from those tools need no other: nothing is followed unasked. */
function otherUpdaterWarnings(name: string, labels: LabelMap): string[] {
  const isOff = (label: string) => /^(?:false|0)$/i.test(labels[label] ?? '');
  return Object.entries({ Watchtower: watchtower, Shepherd: 'shepherd.' }).flatMap(([tool, prefix]) => {
    const isExempt = isOff(`${prefix}enable`) || isOff(`${prefix}autodeploy`);
    if (isExempt || !Object.keys(labels).some((label) => label.startsWith(prefix))) return [];
    const monitorOnly = `${prefix}monitor-only`;
    const wanted = `${follow}=digest${monitorOnly in labels && !isOff(monitorOnly) ? ` and ${action}=report` : ''}`;
    return `service ${name} has labels of ${tool}, which Shoal does not read: to replace that tool, give the service ${wanted} (--label, or deploy.labels in a compose file). ${follow}=off suppresses this warning`;
  });
}
