import { ShoalError } from '../../model/errors.js';
import { parseList } from '../../model/labels/label-values.js';
import { containerOptionOf } from '../../model/service/container-options/container-options.js';
import { type EngineOptions, mergeOptions } from '../../model/service/container-options/engine-options.js';
import { withAssignedGPUs } from '../../model/service/container-options/gpus.js';
import type { Task } from '../../model/types.js';
import type { EndpointAddresses } from '../engine/engine-networks.js';

/** The options that the service's labels set. Throws `not-supported` for one that this version does not know. */
export function engineOptions({ Spec, AssignedGenericResources, NamespaceContainer }: Task): EngineOptions {
  const labels = Object.entries(Spec?.ContainerSpec?.OptionLabels ?? {});
  const options = labels.reduce((options: EngineOptions, [label, value]) => {
    const option = containerOptionOf(label);
    if (option === undefined) throw new ShoalError('not-supported', `${label} is not supported by this version`);
    return mergeOptions(options, option.toEngine(value));
  }, {});
  const { HostConfig: host } = options;
  if (host === undefined) return options;
  const HostConfig = { ...host };
  if (host.DeviceRequests) HostConfig.DeviceRequests = withAssignedGPUs(host.DeviceRequests, AssignedGenericResources);
  // A manager has chosen the task of the other service: it runs on this node.
  for (const field of ['NetworkMode', 'IpcMode', 'PidMode'] as const) {
    if (host[field]?.startsWith('service:')) HostConfig[field] = `container:${NamespaceContainer}`;
  }
  if (host.VolumesFrom)
    HostConfig.VolumesFrom = host.VolumesFrom.map((text) => text.replace(/^service:[^:]+/, NamespaceContainer));
  return { ...options, HostConfig };
}

/** What the service sets for its tasks' endpoints on a network. */
export function endpointOptions(
  task: Task,
  networkID: string | undefined,
): Pick<EndpointAddresses, 'driverOptions' | 'linkLocalAddresses' | 'macAddress' | 'gatewayPriority'> {
  const { DriverOpts = {}, Options = {} } = task.Spec?.Networks.find(({ Target }) => Target === networkID) ?? {};
  const { 'mac-address': macAddress, 'link-local-ips': linkLocal, 'gw-priority': gatewayPriority } = Options;
  return {
    ...(Object.keys(DriverOpts).length > 0 && { driverOptions: DriverOpts }),
    ...(linkLocal !== undefined && { linkLocalAddresses: parseList(linkLocal) }),
    ...(macAddress !== undefined && { macAddress }),
    ...(gatewayPriority !== undefined && { gatewayPriority: Number(gatewayPriority) }),
  };
}
