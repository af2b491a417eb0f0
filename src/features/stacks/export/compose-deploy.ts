import { isAutoscaled } from '../../../model/service/autoscaling.js';
import { imageLabel, stackLabel } from '../../../model/service/stack-label.js';
import type { ServiceSpec, TaskSpec, UpdateConfig } from '../../../model/types.js';
import { durationText, type Fields, pairs, size } from './compose-text.js';

/** The section `deploy` of a service in a compose file. */
export function describeDeploy(spec: ServiceSpec): Fields {
  return {
    ...describeMode(spec),
    labels: pairs(spec.Labels, stackLabel, imageLabel),
    endpoint_mode: spec.EndpointSpec?.Mode === 'dnsrr' ? 'dnsrr' : undefined,
    update_config: describeUpdate(spec.UpdateConfig),
    rollback_config: describeUpdate(spec.RollbackConfig),
    ...describeTemplate(spec.TaskTemplate!),
  };
}

function describeMode({ Mode: mode, Labels }: ServiceSpec): Fields {
  if (mode?.Global) return { mode: 'global' };
  if (mode?.GlobalJob) return { mode: 'global-job' };
  if (mode?.ReplicatedJob) return { mode: 'replicated-job', replicas: mode.ReplicatedJob.TotalCompletions };
  return isAutoscaled(Labels) ? {} : { replicas: mode?.Replicated?.Replicas };
}

function describeUpdate(config: UpdateConfig | null): Fields | undefined {
  if (config === null) return undefined;
  return {
    parallelism: config.Parallelism,
    delay: durationText(config.Delay),
    failure_action: config.FailureAction,
    monitor: durationText(config.Monitor),
    max_failure_ratio: config.MaxFailureRatio || undefined,
    order: config.Order,
  };
}

function describeTemplate({ Resources, RestartPolicy: restart, Placement: placement }: TaskSpec): Fields {
  const { Limits: limits, Reservations: reservations } = Resources ?? {};
  const amounts = (of: { NanoCPUs: number; MemoryBytes: number } | null | undefined) => ({
    cpus: of?.NanoCPUs ? String(of.NanoCPUs / 1e9) : undefined,
    memory: of?.MemoryBytes ? size(of.MemoryBytes) : undefined,
  });
  return {
    resources: {
      limits: { ...amounts(limits), pids: limits?.Pids || undefined },
      reservations: {
        ...amounts(reservations),
        generic_resources: reservations?.GenericResources.flatMap(({ DiscreteResourceSpec: one }) =>
          one ? [{ discrete_resource_spec: { kind: one.Kind, value: one.Value } }] : [],
        ),
      },
    },
    restart_policy: {
      condition: restart?.Condition,
      delay: restart?.Delay === 0 ? '0s' : durationText(restart?.Delay),
      max_attempts: restart?.MaxAttempts || undefined,
      window: durationText(restart?.Window),
    },
    placement: {
      constraints: placement?.Constraints,
      preferences: placement?.Preferences.map(({ Spread }) => ({ spread: Spread?.SpreadDescriptor })),
      max_replicas_per_node: placement?.MaxReplicas || undefined,
    },
  };
}
