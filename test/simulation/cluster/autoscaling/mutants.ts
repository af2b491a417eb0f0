import type { Mutant } from '../../mutants.js';

const assess = 'features/autoscaling/assess-load.js';
const scale = 'features/autoscaling/scale-service.js';
const policy = 'features/autoscaling/scale-policy.js';
const measurement = 'manager/usage/service-measurement.js';

// `npm run simulate:mutants -- autoscaling`: of what measures the load and sets the number of replicas.
export const autoscalingMutants: readonly Mutant[] = [
  { name: 'flapping around the target', file: assess, find: 'replicas * scaleUpFactor', replace: 'replicas' },
  {
    name: 'start-up load taken for demand',
    file: assess,
    find: 'highestNeed(policy, warm, load)',
    replace: 'highestNeed(policy, running, load)',
  },
  {
    name: 'a rate that includes the end of the warm-up',
    file: assess,
    find: 'policy.warmup_ms + rateWindow_ms',
    replace: 'policy.warmup_ms',
  },
  {
    name: 'replicas that come on top of those that are there',
    file: assess,
    find: 'replicas: Math.ceil(needed)',
    replace: 'replicas: replicas + Math.ceil(needed)',
  },
  { name: 'a silent node taken for one without load', file: assess, find: 'silentNodes.length === 0', replace: 'true' },
  { name: 'a waiting client that starts nothing', file: assess, find: 'load.isAwaited ? 1 : 0', replace: '0' },
  { name: 'a service that starts without a client', file: assess, find: 'load.isAwaited ? 1 : 0', replace: '1' },
  {
    name: 'a service that stops with open connections',
    seed: 4,
    file: assess,
    find: 'load.openConnections !== 0',
    replace: 'false',
  },
  { name: 'a service that never stops', file: assess, find: '!hasClients', replace: 'false' },
  { name: 'too few replicas by rounding down', file: assess, find: 'Math.ceil(atMost)', replace: 'Math.floor(atMost)' },
  { name: 'scaling down without the delay', file: scale, find: 'now, policy.downDelay_ms)', replace: 'now, 0)' },
  { name: 'scaling down all at once', file: scale, find: 'Math.ceil(current / 2)', replace: '1' },
  { name: 'steps down without a pause', file: scale, find: 'stepDown_ms = 30_000', replace: 'stepDown_ms = 0' },
  { name: 'scaling down during an update', file: scale, find: 'isUpdating(service.UpdateStatus)', replace: 'false' },
  {
    name: 'a rollback that resets the number',
    file: scale,
    find: 'scaledTo(former, To)',
    replace: 'former',
  },
  { name: 'a history without end', file: scale, find: '.slice(-changes_max)', replace: '' },
  { name: 'more replicas than the maximum', file: policy, find: 'Math.min(max, ', replace: 'Math.min(Infinity, ' },
  { name: 'fewer replicas than the minimum', file: policy, find: 'Math.max(min, replicas)', replace: 'replicas' },
  {
    name: 'a peak that is never forgotten',
    file: 'features/autoscaling/scale-history.js',
    find: 'now - peak.at < window_ms',
    replace: 'true',
  },
  {
    name: 'outdated figures taken for current ones',
    file: measurement,
    find: 'last.receivedAt_ms >= since_ms',
    replace: 'true',
  },
  {
    name: 'counters taken for increases',
    file: measurement,
    find: 'counterIncrease(before?.Requests, Requests)',
    replace: 'Requests',
  },
  {
    name: 'polling that never ends',
    file: 'manager/usage/load-monitor.js',
    find: 'this.forgetUnwanted(clock.monotonic());',
    replace: '',
  },
];
