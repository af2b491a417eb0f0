import type { PortConfig } from '../model/api-types.js';
import { formatDuration } from '../model/units.js';
import { errorIn } from './document.js';
import { noteDifference, type Project, resolveNodePath } from './project.js';
import type { ComposeVolume, Model } from './schema.js';
import { type ComposeService, startedFirst, type WrittenService } from './schema-service.js';
import type { Folders } from './surroundings.js';
import { RefusedValue } from './validators.js';

// What can be decided only when all files are merged.

/** Fills in defaults, and settles keys that depend on each other. */
export function completeService(project: Project, name: string, written: WrittenService): ComposeService {
  const { depends_on: dependencies, pull_refresh_after: refresh_ns, ...rest } = written;
  const service: ComposeService = rest;
  if (dependencies !== undefined)
    service.depends_on = new Map([...dependencies].map(([key, one]) => [key, { ...startedFirst, ...one }]));
  if (service.pre_start) service.pre_start = service.pre_start.map((step) => completeService(project, name, step));
  // A later file switches off the check of an earlier one in this way.
  if (service.healthcheck?.disable) service.healthcheck = { disable: true };
  if (service.pull_policy === 'refresh') {
    if (refresh_ns === undefined) service.pull_policy = 'missing';
    else service.pull_policy = refresh_ns > 0 ? `every_${formatDuration(refresh_ns)}` : 'always';
  } else if (refresh_ns !== undefined) {
    const text = 'pull_refresh_after has no effect without pull_policy: refresh';
    noteDifference(project, ['services', name, 'pull_refresh_after'], text);
  }
  const { no_cache_filter: stages = [], ...build } = service.build ?? {};
  if (stages.length > 0) {
    const text = 'build.no_cache_filter counts as no_cache: all stages are built without the cache';
    noteDifference(project, ['services', name, 'build', 'no_cache_filter'], text);
    service.build = { ...build, no_cache: true };
  }
  return service;
}

/** A volume that is a folder of the node may name it by a relative path. */
export function relativeDeviceOf({ driver, driver_opts: options }: ComposeVolume): string | undefined {
  const device = options?.get('device');
  return driver === 'local' && options?.get('o') === 'bind' && !device?.startsWith('/') ? device : undefined;
}

export function withAbsoluteDevices(
  volumes: Model['volumes'],
  folders: Folders,
  onChange?: (name: string) => void,
): Model['volumes'] {
  const resolved = new Map(volumes);
  for (const [name, volume] of volumes) {
    const device = relativeDeviceOf(volume);
    if (device === undefined) continue;
    resolved.set(name, {
      ...volume,
      driver_opts: new Map(volume.driver_opts).set('device', resolveNodePath(device, folders)),
    });
    onChange?.(name);
  }
  return resolved;
}

/** Throws `ComposeError` with file, line and remedy for what a service that is deployed cannot have. */
export function checkDeployable(project: Project, name: string, service: ComposeService): void {
  for (const container of [service, ...(service.pre_start ?? [])]) RefusedValue.throwAny(container);
  checkMergedPorts(project, name, service);
}

/** One who changes a port in a later file, as `docker stack` allows, or with `extends`, has it twice. */
function checkMergedPorts({ documents }: Project, name: string, { ports = [] }: ComposeService): void {
  const keys = ['services', name, 'ports'];
  const filesWith = (key: string) => documents.filter((one) => one.find(['services', name, key]).depth === 3).length;
  if (filesWith('ports') + filesWith('extends') < 2) return;
  const seen = new Map<string, PortConfig>();
  for (const port of ports.filter(({ PublishedPort }) => PublishedPort)) {
    const published = `${port.PublishedPort}/${port.Protocol || 'tcp'}`;
    const other = seen.get(published);
    if (other !== undefined && !(other.HostIPs && port.HostIPs && other.TargetPort === port.TargetPort)) {
      const remedy =
        'ports are added to earlier or inherited ones, as in Docker Compose; write ports: !override to replace them';
      throw errorIn(documents, keys, `${published} is published twice: ${remedy}`);
    }
    seen.set(published, port);
  }
}
