import type { GenericResource, PortConfig, ServiceSpec, TaskSpec, UpdateConfig } from '../../../model/api-types.js';
import { messageOf } from '../../../model/errors.js';
import { monitor_ms_default, restartDelay_ms_default } from '../../../model/service/policy-defaults.js';
import {
  matcherOf,
  mergePorts,
  moveHostIPsToLabels,
  portKey,
  removeHostIPLabels,
} from '../../../model/service/port-syntax.js';
import { isJob } from '../../../model/service/service-mode.js';
import { publishedAddresses } from '../../../model/service/shoal-labels.js';
import { splitPair } from '../../../model/text.js';
import type { FlagValues } from '../../base/command-line/flag.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { applyContainerFlags, setList } from './apply-container-flags.js';
import { applyServiceLabelFlags } from './label-flags.js';
import * as lists from './list-flags.js';
import { addedItems, removedItems } from './list-flags.js';
import { mergeByKey, mergeMap } from './merge.js';
import { getNetworkID, moveNetworkOptionsToLabels, removeNetworkOptions, resolveNetworks } from './networks.js';
import { applyPlacement } from './placement.js';
import * as scalars from './scalar-flags.js';

const defaultUpdate: UpdateConfig = {
  Parallelism: 1,
  FailureAction: 'pause',
  Monitor: monitor_ms_default * 1e6,
  MaxFailureRatio: 0,
  Order: 'stop-first',
};
const defaultRestart = { Condition: 'any', Delay: restartDelay_ms_default * 1e6, MaxAttempts: 0 };

/**
 * Applies the flags to `spec`; fields without flags stay. Used by `service create`
 * (with a new spec) and `service update`. Looks up networks, secrets and configs by name. With `hasReleases`, update settings without a flag stay unset.
 */
export async function applyFlags(
  context: CommandContext,
  spec: ServiceSpec,
  values: FlagValues,
  hasReleases = false,
): Promise<void> {
  spec.TaskTemplate ??= {};
  spec.TaskTemplate.ContainerSpec ??= {};
  spec.Labels = mergeMap(spec.Labels, removedItems(values, lists.label), addedItems(values, lists.label));
  await applyServiceLabelFlags(context, spec, values);
  await applyContainerFlags(context, spec.TaskTemplate.ContainerSpec, values);
  applyResources(spec.TaskTemplate, values);
  applyPolicies(spec, values, hasReleases ? { Parallelism: 1 } : defaultUpdate);
  applyPlacement(spec, values);
  applyMode(spec, values);
  applyLogDriver(spec.TaskTemplate, values);
  await applyNetworks(context, spec, values);
  applyEndpoint(spec, values);
}

const hasFields = (fields: Record<string, unknown>) => Object.keys(fields).length > 0;

function applyResources(task: TaskSpec, values: FlagValues): void {
  const limits = scalars.fieldsFromFlags(values, scalars.limits);
  const reservations = scalars.fieldsFromFlags(values, scalars.reservations);
  if (hasFields(limits)) task.Resources = { ...task.Resources, Limits: { ...task.Resources?.Limits, ...limits } };
  if (hasFields(reservations)) {
    task.Resources = { ...task.Resources, Reservations: { ...task.Resources?.Reservations, ...reservations } };
  }
  const [adds, removes] = [addedItems(values, lists.genericResource), removedItems(values, lists.genericResource)];
  if (adds.length + removes.length === 0) return;
  const kindOf = (each: GenericResource) => each.DiscreteResourceSpec?.Kind ?? each.NamedResourceSpec?.Kind ?? '';
  const current = task.Resources?.Reservations?.GenericResources ?? [];
  const unknown = removes.find((kind) => !current.some((each) => kindOf(each) === kind));
  if (unknown !== undefined) throw new CliError(`could not find generic-resource \`${unknown}\` to remove it`);
  const kinds = mergeByKey(current, kindOf, removes, adds);
  const kept = { ...task.Resources?.Reservations };
  setList(kept, 'GenericResources', kinds);
  task.Resources = { ...task.Resources, Reservations: kept };
}

function applyPolicies(spec: ServiceSpec, values: FlagValues, firstConfig: UpdateConfig): void {
  const task = spec.TaskTemplate!;
  const restart = scalars.fieldsFromFlags(values, scalars.restart);
  const update = scalars.fieldsFromFlags(values, scalars.update);
  const rollback = scalars.fieldsFromFlags(values, scalars.rollback);
  if (isJob(spec.Mode) && (hasFields(update) || hasFields(rollback))) {
    throw new CliError('update and rollback configuration is not supported for jobs');
  }
  if (hasFields(restart)) task.RestartPolicy = { ...(task.RestartPolicy ?? defaultRestart), ...restart };
  if (hasFields(update)) spec.UpdateConfig = { ...(spec.UpdateConfig ?? firstConfig), ...update };
  if (hasFields(rollback)) spec.RollbackConfig = { ...(spec.RollbackConfig ?? firstConfig), ...rollback };
}

function applyMode(spec: ServiceSpec, values: FlagValues): void {
  const replicas = values.get(scalars.replicas);
  const concurrent = values.get(scalars.maxConcurrent);
  const mode = spec.Mode ?? {};
  const isReplicated = mode.Replicated || mode.ReplicatedJob;
  if (values.has(scalars.replicasMaxPerNode) && !isReplicated) {
    throw new CliError('replicas-max-per-node can only be used with replicated or replicated-job mode');
  }
  if (replicas !== undefined) {
    if (mode.ReplicatedJob) {
      mode.ReplicatedJob.TotalCompletions = replicas;
      // By default all tasks of a job run at once.
      if (concurrent === undefined && mode.ReplicatedJob.MaxConcurrent === undefined) {
        mode.ReplicatedJob.MaxConcurrent = replicas;
      }
    } else if (mode.Replicated) mode.Replicated.Replicas = replicas;
    else throw new CliError('replicas can only be used with replicated or replicated-job mode');
  }
  if (concurrent !== undefined) {
    if (!mode.ReplicatedJob) throw new CliError('max-concurrent can only be used with replicated-job mode');
    mode.ReplicatedJob.MaxConcurrent = concurrent;
  }
}

/** A new driver discards the old options. Options without a driver extend the current one, or the engine's default. */
function applyLogDriver(task: TaskSpec, values: FlagValues): void {
  const name = values.get(scalars.logDriver);
  const words = (values.get(scalars.logOpt) ?? []).filter((word) => word !== '');
  if (!name && words.length === 0) return;
  const before: TaskSpec['LogDriver'] = name ? { Name: name } : (task.LogDriver ?? { Name: '' });
  const options = mergeMap(before.Options, [], words.map(splitPair));
  task.LogDriver = Object.keys(options).length === 0 ? before : { ...before, Options: options };
}

async function applyNetworks(context: CommandContext, spec: ServiceSpec, values: FlagValues): Promise<void> {
  const [adds, removes] = [addedItems(values, lists.network), removedItems(values, lists.network)];
  if (adds.length + removes.length === 0) return;
  const task = spec.TaskTemplate!;
  const current = task.Networks?.length ? task.Networks : (spec.Networks ?? []);
  const removedIDs: string[] = [];
  for (const name of removes) removedIDs.push(await getNetworkID(context, name));
  const kept = current.filter(
    (each) => !removedIDs.includes(each.Target ?? '') && !removes.includes(each.Target ?? ''),
  );
  const { attachments: plain, labels } = moveNetworkOptionsToLabels(adds);
  const attachments = await resolveNetworks(context, plain);
  spec.Labels = { ...(await removeNetworkOptions(context, spec.Labels ?? {}, removedIDs)), ...labels };
  if (values.has(lists.network.create)) setList(task, 'Networks', attachments);
  else {
    for (const each of attachments) {
      if (kept.some(({ Target }) => Target === each.Target)) {
        throw new CliError(`service is already attached to network ${adds[attachments.indexOf(each)]?.Target}`);
      }
    }
    setList(
      task,
      'Networks',
      [...kept, ...attachments].sort((a, b) => ((a.Target ?? '') < (b.Target ?? '') ? -1 : 1)),
    );
  }
  delete spec.Networks; // the former place of networks
}

function applyEndpoint(spec: ServiceSpec, values: FlagValues): void {
  const mode = values.get(scalars.endpointMode);
  if (mode !== undefined) spec.EndpointSpec = { ...spec.EndpointSpec, Mode: mode };
  try {
    if (values.has(lists.publish.create)) {
      const { ports, labels } = moveHostIPsToLabels(addedItems(values, lists.publish), spec.Labels ?? {});
      spec.EndpointSpec = { ...spec.EndpointSpec, Ports: ports };
      spec.Labels = labels;
    }
    const [adds, removes] = [values.get(lists.publish.add) ?? [], removedItems(values, lists.publish)];
    if (adds.length + removes.length > 0) updatePorts(spec, removes, adds, addedItems(values, lists.label));
  } catch (thrown) {
    throw new CliError(messageOf(thrown));
  }
}

/** Added and removed ports lose their former host IPs, except those in labels of the same command line (`given`). */
function updatePorts(
  spec: ServiceSpec,
  removes: readonly PortConfig[],
  adds: readonly PortConfig[],
  given: readonly (readonly [string, string])[],
): void {
  const { Labels = {} } = spec;
  const before = spec.EndpointSpec?.Ports ?? [];
  // Docker's client does not add existing ports: if they are also removed, they are gone. A port with other host IPs counts as new.
  const isRemoved = matcherOf(removes);
  const gone = new Set(
    before.filter((port) => isRemoved(port) && publishedAddresses(Labels, port).length === 0).map(portKey),
  );
  const added = adds.filter((one) => one.HostIPs !== undefined || !gone.has(portKey(one)));
  const addedKeys = new Set(added.map(portKey));
  const isReplaced = (port: PortConfig) => isRemoved(port) || addedKeys.has(portKey(port));
  const known = { ...removeHostIPLabels(Labels, before, isReplaced), ...Object.fromEntries(given) };
  const kept = before.filter((port) => !isReplaced(port));
  const { ports, labels } = moveHostIPsToLabels(
    [...kept.map((port) => ({ ...port, HostIPs: publishedAddresses(known, port) })), ...added],
    known,
  );
  spec.EndpointSpec = { ...spec.EndpointSpec };
  setList(spec.EndpointSpec, 'Ports', mergePorts(ports));
  spec.Labels = labels;
}
