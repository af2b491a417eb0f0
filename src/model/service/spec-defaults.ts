import { complete } from '../encoding/codec.js';
import { stopGracePeriod_ms_default } from '../task/stop-grace-period.js';
import type { ServiceMode, ServiceSpec, SwarmSpec, UpdateConfig } from '../types.js';
import { containerOptionLabels } from './container-options/container-options.js';
import { withoutDigestOfTag } from './image-name.js';
import { leaseByLabels_ms } from './lease-labels.js';
import { monitor_ms_default, restartDelay_ms_default } from './policy-defaults.js';
import { isScheduledJob, runsCurrentImage } from './schedule-labels.js';
import { isGlobal, isJob } from './service-mode.js';
import { publishedAddresses } from './shoal-labels.js';

const second_ns = 1e9;

/**
 * The spec as Docker stores it: with the mode, with defaults for empty enumeration strings in parts that were given, and with such strings in lower
 * case. Ports and containers get the options that labels set, so that tasks are replaced when those change.
 */
export function withStoredDefaults(given: ServiceSpec): ServiceSpec {
  const spec = complete('ServiceSpec', given);
  if (isScheduledJob(spec.Labels) && !isJob(spec.Mode)) becomeJob(spec);
  const template = spec.TaskTemplate;
  if (template?.ContainerSpec) {
    template.Runtime ||= 'container';
    template.ContainerSpec.Isolation ||= 'default';
    template.ContainerSpec.OptionLabels = containerOptionLabels(spec.Labels);
    // Clients add the digest by themselves.
    if (runsCurrentImage(spec.Labels)) template.ContainerSpec.Image = withoutDigestOfTag(template.ContainerSpec.Image);
    const lease_ms = leaseByLabels_ms(spec.Labels);
    if (lease_ms !== undefined) template.LeaseMilliseconds = lease_ms;
    else if (template.LeaseMilliseconds !== undefined) delete template.LeaseMilliseconds;
    for (const mount of template.ContainerSpec.Mounts) mount.Type = mount.Type.toLowerCase() || 'bind';
  }
  if (template?.RestartPolicy) {
    template.RestartPolicy.Condition ||= isJob(spec.Mode) ? 'on-failure' : 'any';
    // With any restart flag, such as --restart-max-attempts, clients spell out their default condition and delay, also for a job.
    if (isJob(spec.Mode) && template.RestartPolicy.Condition === 'any' && template.RestartPolicy.Delay !== undefined)
      template.RestartPolicy.Condition = 'on-failure';
    template.RestartPolicy.MaxAttempts ??= 0;
  }
  for (const config of [spec.UpdateConfig, spec.RollbackConfig]) {
    if (!config) continue;
    config.FailureAction ||= 'pause';
    config.Order ||= 'stop-first';
  }
  if (spec.EndpointSpec) {
    spec.EndpointSpec.Mode = spec.EndpointSpec.Mode.toLowerCase() || 'vip';
    for (const port of spec.EndpointSpec.Ports) {
      port.Protocol = port.Protocol.toLowerCase() || 'tcp';
      port.PublishMode = port.PublishMode.toLowerCase() || 'ingress';
      port.HostIPs = publishedAddresses(spec.Labels, port);
    }
  }
  spec.Mode = withModeDefaults(spec.Mode);
  return spec;
}

/** A service that runs at planned times ends each time: it becomes a job with as many tasks, without what jobs may not have. */
function becomeJob(spec: ServiceSpec): void {
  const tasks = spec.Mode?.Replicated?.Replicas || 1;
  const mode = isGlobal(spec.Mode)
    ? { GlobalJob: {} }
    : { ReplicatedJob: { MaxConcurrent: tasks, TotalCompletions: tasks } };
  spec.Mode = complete('ServiceSpec', { Mode: mode }).Mode;
  spec.UpdateConfig = null;
  spec.RollbackConfig = null;
  const restart = spec.TaskTemplate?.RestartPolicy;
  if (restart?.Condition === 'any') restart.Condition = 'on-failure';
}

function withModeDefaults(given: ServiceMode | null): ServiceMode {
  const mode = complete('ServiceSpec', { Mode: given ?? {} }).Mode!;
  if (mode.ReplicatedJob) {
    mode.ReplicatedJob.MaxConcurrent ??= 1;
    mode.ReplicatedJob.TotalCompletions ??= mode.ReplicatedJob.MaxConcurrent;
  } else if (!mode.Global && !mode.GlobalJob) {
    mode.Replicated ??= { Replicas: 1 };
    mode.Replicated.Replicas ??= 1;
  }
  return mode;
}

/** A stored spec with the defaults that apply to what it leaves out: for `insertDefaults`. */
export function withEffectiveDefaults(stored: ServiceSpec): ServiceSpec {
  const spec = complete('ServiceSpec', stored);
  const template = spec.TaskTemplate!;
  if (template.ContainerSpec) {
    template.ContainerSpec.StopGracePeriod ??= stopGracePeriod_ms_default * 1e6;
    template.ContainerSpec.DNSConfig ??= complete('DNSConfig', {});
  }
  template.Resources ??= complete('ResourceRequirements', {});
  const Delay = restartDelay_ms_default * 1e6;
  template.RestartPolicy ??= complete('RestartPolicy', { Condition: 'any', Delay, MaxAttempts: 0 });
  template.RestartPolicy.Delay ??= Delay;
  template.Placement ??= complete('Placement', {});
  spec.UpdateConfig ??= defaultUpdate();
  spec.RollbackConfig ??= defaultUpdate();
  for (const config of [spec.UpdateConfig, spec.RollbackConfig]) {
    const { Monitor, FailureAction, Order } = defaultUpdate();
    config.Monitor ||= Monitor;
    config.FailureAction ||= FailureAction;
    config.Order ||= Order;
  }
  return spec;
}

function defaultUpdate(): UpdateConfig {
  return {
    Parallelism: 1,
    Delay: 0,
    FailureAction: 'pause',
    Monitor: monitor_ms_default * 1e6,
    MaxFailureRatio: 0,
    Order: 'stop-first',
  };
}

/** The settings of a new cluster: Docker's, but for the heartbeat period and the Raft settings. */
export function withSwarmDefaults(given: SwarmSpec): SwarmSpec {
  const empty = complete('SwarmSpec', {
    Orchestration: {},
    Raft: {},
    Dispatcher: {},
    CAConfig: {},
    TaskDefaults: {},
    EncryptionConfig: {},
  });
  const present = Object.entries(given).filter(([, value]) => value !== null);
  const spec = complete('SwarmSpec', { ...empty, ...Object.fromEntries(present) });
  spec.Name ||= 'default';
  spec.Orchestration!.TaskHistoryRetentionLimit ??= 5;
  spec.Raft!.SnapshotInterval ||= 10_000;
  spec.Raft!.KeepOldSnapshots ??= 0;
  spec.Raft!.LogEntriesForSlowFollowers ||= 500;
  spec.Raft!.ElectionTick ||= 10;
  spec.Raft!.HeartbeatTick ||= 1;
  spec.Dispatcher!.HeartbeatPeriod ||= second_ns;
  spec.CAConfig!.NodeCertExpiry ||= 90 * 24 * 3600 * second_ns;
  return spec;
}
