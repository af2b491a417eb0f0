import { isDeepStrictEqual } from 'node:util';
import { comparableTaskSpec } from '../../model/service/comparable-spec.js';
import { dockerSocketLabel } from '../../model/service/container-options/docker-socket.js';
import { balancerLabels, takesBusyPorts } from '../../model/service/shoal-labels.js';
import type { Mount, ServiceSpec } from '../../model/types.js';

/** Something of a service that could take over its node. */
interface HostAccess {
  name: string;
  /** All that decides how far it reaches. */
  extent: unknown;
}

/** What a service would get of its node that it did not have before, other than by a label; undefined if that is nothing. */
export function addedHostAccess(before: ServiceSpec | null | undefined, after: ServiceSpec): string | undefined {
  const known = before ? hostAccessOf(before) : [];
  return hostAccessOf(after).find((one) => !known.some((other) => isDeepStrictEqual(one, other)))?.name;
}

function hostAccessOf(spec: ServiceSpec): HostAccess[] {
  const { TaskTemplate, Networks } = spec;
  const container = TaskTemplate?.ContainerSpec;
  const attached = [...(TaskTemplate?.Networks ?? []), ...Networks].some(({ Target }) => Target === 'host');
  return [
    ...mountsOf(spec),
    ...privilegesOf(spec),
    ...(container?.CapabilityAdd ?? []).map((capability) => whole(`the capability ${capability}`)),
    ...(attached ? [whole('the network host')] : []),
    ...takenPortsOf(spec),
  ];
}

const whole = (name: string): HostAccess => ({ name, extent: undefined });

/** Clients may leave defaults out: without them, an unchanged mount is the same one. */
function comparableContainer({ TaskTemplate }: ServiceSpec): {
  Mounts?: object[];
  Privileges?: Record<string, object>;
} {
  return (TaskTemplate && comparableTaskSpec(TaskTemplate).ContainerSpec) ?? {};
}

function mountsOf(spec: ServiceSpec): HostAccess[] {
  const mounts = spec.TaskTemplate?.ContainerSpec?.Mounts ?? [];
  if (!mounts.some(mountsHost)) return [];
  const { Mounts = [] } = comparableContainer(spec);
  return mounts.flatMap((mount, at) => {
    if (!mountsHost(mount)) return [];
    // A template can make a path of the service's labels.
    const labels = /\{\{.*Labels/s.test(JSON.stringify(mount)) ? spec.Labels : undefined;
    const extent = { mount: Mounts[at], labels, dockerSocket: spec.Labels[dockerSocketLabel] ?? 'cluster' };
    return [{ name: `the ${mount.Type} mount of ${mount.Source}`, extent }];
  });
}

/** Options of a volume can name any folder or disk of the node. */
function mountsHost({ Type, VolumeOptions }: Mount): boolean {
  if (Type === 'tmpfs') return false;
  return Type !== 'volume' || Object.keys(VolumeOptions?.DriverConfig?.Options ?? {}).length > 0;
}

function privilegesOf(spec: ServiceSpec): HostAccess[] {
  const { Seccomp, AppArmor, SELinuxContext } = spec.TaskTemplate?.ContainerSpec?.Privileges ?? {};
  const extents = comparableContainer(spec).Privileges ?? {};
  return [
    ...(Seccomp?.Mode && Seccomp.Mode !== 'default'
      ? [{ name: `the seccomp profile ${Seccomp.Mode}`, extent: extents.Seccomp }]
      : []),
    ...(AppArmor?.Mode && AppArmor.Mode !== 'default'
      ? [{ name: `the AppArmor profile ${AppArmor.Mode}`, extent: extents.AppArmor }]
      : []),
    ...(extents.SELinuxContext && SELinuxContext
      ? [{ name: 'another SELinux context', extent: extents.SELinuxContext }]
      : []),
  ];
}

/** Published ports that are taken from other programs of the nodes. */
function takenPortsOf({ Labels, EndpointSpec }: ServiceSpec): HostAccess[] {
  if (!takesBusyPorts(Labels)) return [];
  return (EndpointSpec?.Ports ?? []).map(({ PublishedPort, Protocol, HostIPs }) => ({
    name: `${balancerLabels.busyPort}=take for port ${PublishedPort}/${Protocol}`,
    extent: HostIPs,
  }));
}
