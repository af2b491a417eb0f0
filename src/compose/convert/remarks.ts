import { isExternal } from '../names.js';
import { noteDifference, type Project } from '../project.js';
import type { ComposeService } from '../schema-service.js';
import { hasMountOptions } from './mounts.js';
import { referencesOf } from './references.js';

/** Less than a page of memory: nobody means that many bytes. */
const plausibleSize_bytes = 4096;

/** Notes what `docker stack deploy` makes something else of without a word, what a cluster does in another way, and probable mistakes. */
export function noteRemarks(project: Project, name: string, service: ComposeService): void {
  const note = (path: string, text: string) => noteDifference(project, ['services', name, ...path.split('.')], text);
  const { entrypoint, tmpfs = [], volumes = [], deploy } = service;
  if (entrypoint?.length === 0)
    note(
      'entrypoint',
      "an empty entrypoint clears the image's entrypoint, as in Compose; docker stack keeps the image's",
    );
  if (service.container_name)
    note(
      'container_name',
      'container_name is only a network alias, which docker exec and docker logs do not find; give shoal exec the name of the service',
    );
  if (tmpfs.some(hasMountOptions)) note('tmpfs', 'the options of tmpfs apply, as in Compose; docker stack drops tmpfs');
  if (volumes.some(({ type, source = '' }) => type === 'image' && !source.includes('@')))
    note(
      'volumes',
      'each node mounts its own copy of an image; add the digest (NAME@sha256:…) to mount the same image on all nodes',
    );
  if (!reachesLinks(project, service))
    note('external_links', 'external_links finds only what is on a network of the service; add the external network');
  if (service.network_mode === 'host' && service.ports?.length)
    note('ports', 'ports have no effect with network_mode: host: the program listens directly on its node');
  if (/^linux\/(?:arm\/|amd64\/v[2-9])/.test(service.platform ?? ''))
    note('platform', 'the variant of a platform has no effect: nodes do not report theirs; use a constraint');
  const sizes: (readonly [string, number | undefined])[] = [
    ['shm_size', service.shm_size],
    ['mem_limit', service.mem_limit],
    ['mem_reservation', service.mem_reservation],
    ['deploy.resources.limits.memory', deploy?.resources?.limits?.memory],
    ['deploy.resources.reservations.memory', deploy?.resources?.reservations?.memory],
    ...tmpfs.map((mount) => ['tmpfs', mount.tmpfs?.size] as const),
    ...volumes.map((mount) => ['volumes', mount.tmpfs?.size] as const),
  ];
  for (const [path, size = 0] of sizes) {
    if (size > 0 && size < plausibleSize_bytes && size % 1024 !== 0)
      note(path, `a size without a unit is in bytes; write ${size}m for megabytes`);
  }
}

/** Whether all that `external_links` name can be on a network of the service. */
function reachesLinks(project: Project, service: ComposeService): boolean {
  const { services, networks } = project;
  const targets = (service.external_links ?? []).map((link) => link.split(':', 1)[0]!);
  if (targets.every((target) => services.has(target) || referencesOf(project).containerNames.has(target))) return true;
  const keys = service.networks?.size ? [...service.networks.keys()] : ['default'];
  return keys.map((key) => networks.get(key) ?? {}).some((network) => isExternal(network) || network.attachable);
}
