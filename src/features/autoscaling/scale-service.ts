import { isPaused, isUpdating } from '../../manager/reconcile/policy.js';
import type { ServiceLoad } from '../../manager/usage/service-load.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { reason } from '../../model/reasons/reasons.js';
import { asBackgroundWrite } from '../../model/service/background-writes.js';
import { withFormerSpecs } from '../../model/service/release.js';
import type { Reason, ScaleState, ScaleStatus, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { type Assessment, assessLoad } from './assess-load.js';
import { scaleLabels } from './labels.js';
import type { ScaleHistory } from './scale-history.js';
import { replicasOf, type ScalePolicy, scaledTo, withinRange } from './scale-policy.js';

declare module '../../model/reasons/codes.js' {
  interface ReasonFacts {
    // Autoscaling

    /** The load requires more replicas than the configured maximum. */
    'at-maximum': 'max';
    /** The service is scaled to zero until the next connection arrives. */
    idle: never;
  }
}

/** Between two steps down, unless the policy's delay is shorter: the load of the remaining replicas is measured in between. */
const stepDown_ms = 30_000;
const changes_max = 10;
const namedNodes_max = 3;

export interface AutoscaledService {
  service: Service;
  policy: ScalePolicy;
  history: ScaleHistory;
}

/** The service with the replicas and the status that it should have; undefined if it has them. */
export function scaleService(
  view: View,
  autoscaled: AutoscaledService,
  load: ServiceLoad,
  now: number,
): Service | undefined {
  const { service, policy, history } = autoscaled;
  const { Spec, ScaleStatus: before } = service;
  const From = replicasOf(Spec);
  const running = [...view.tasksOfService(service.ID)].filter(
    ({ DesiredState, Status }) => DesiredState === 'running' && Status?.State === 'running',
  );
  const assessment = assessLoad({ policy, replicas: From, running, load }, now);
  const To = withinRange(policy, nextReplicas(autoscaled, running, assessment.replicas, now));
  const state = stateOf(view, policy, load, assessment, To);
  const isStateDue =
    history.hasLasted(state.State, now) && (state.State !== before?.State || state.Message !== before.Message);
  if (To === From && !isStateDue) return undefined;
  const At = new Date(now).toISOString();
  const Reason = From === withinRange(policy, From) ? assessment.reason : 'outside the allowed range';
  const Changes = [...(before?.Changes ?? []), ...(To === From ? [] : [{ At, From, To, Reason }])].slice(-changes_max);
  return {
    ...asBackgroundWrite(service, At),
    Spec: Spec && scaledTo(Spec, To),
    // So that a rollback keeps the number.
    ...withFormerSpecs(service, (former) => scaledTo(former, To)),
    ScaleStatus: { ...state, Changes },
  };
}

/** Up at once. Down to the most that was needed within the delay, by half at a time, and not during an update. */
function nextReplicas(
  { service, policy, history }: AutoscaledService,
  running: readonly Task[],
  needed: number,
  now: number,
): number {
  const current = replicasOf(service.Spec);
  const peak = history.peak(needed, current, now, policy.downDelay_ms);
  if (needed > current) return needed;
  if (peak >= current || isUpdating(service.UpdateStatus)) return current;
  // Replicas come back with the present spec: removing those that a paused update has left would continue it.
  if (isPaused(service.UpdateStatus) && running.some((task) => task.SpecVersion !== service.SpecVersion))
    return current;
  const sinceChange_ms = Math.abs(now - Date.parse(service.ScaleStatus?.Changes.at(-1)?.At ?? ''));
  if (sinceChange_ms < Math.min(stepDown_ms, policy.downDelay_ms)) return current;
  return peak === 0 ? 0 : Math.max(peak, Math.ceil(current / 2));
}

function stateOf(
  view: View,
  { max, targets }: ScalePolicy,
  load: ServiceLoad,
  assessment: Assessment,
  replicas: number,
): Omit<ScaleStatus, 'Changes'> {
  const state = (State: ScaleState, Message: string, ...Reasons: Reason[]) => ({ State, Message, Reasons });
  if (assessment.replicas > max)
    return state(
      'at-maximum',
      `the load needs more replicas than ${scaleLabels.max} allows`,
      reason('at-maximum', { max: String(max) }),
    );
  const gaps = [
    ['unmeasured', 'no load metrics from', assessment.silentNodes],
    [
      'requests-uncounted',
      'HTTP requests are not counted on',
      targets.has('requests') ? load.connectionsOnlyNodes : [],
    ],
  ] as const;
  for (const [code, what, nodeIDs] of gaps) {
    const nodes = nodeIDs.flatMap((id) => view.get('Node', id) ?? []);
    if (nodes.length === 0) continue;
    const all = nodes.map(nodeDisplayName).sort();
    const names = `${all.slice(0, namedNodes_max).join(', ')}${all.length > namedNodes_max ? ' and others' : ''}`;
    return state('unmeasured', `${what} ${names}; no replicas are removed meanwhile`, reason(code, {}, nodes));
  }
  return replicas === 0 ? state('idle', 'the next connection starts it', reason('idle', {})) : state('active', '');
}
