import type { PortConfig, Service } from '../../model/api-types.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import { formatHostIPs } from '../../model/service/port-syntax.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { FlagValues } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { compareNames } from '../base/output/name-order.js';
import { shortID } from '../base/output/short-id.js';

export const serviceListing: ListFormat<Service> = {
  table: ['ID', 'Name', 'Mode', 'Replicas', 'Image', 'Ports'],
  id: (service) => shortID(service.ID ?? ''),
  columns: [
    { name: 'ID', header: 'ID', value: ({ ID }) => shortID(ID ?? '') },
    { name: 'Name', header: 'NAME', value: ({ Spec }) => Spec?.Name ?? '' },
    { name: 'Mode', header: 'MODE', value: formatMode },
    { name: 'Replicas', header: 'REPLICAS', value: (service) => formatReplicas(service) + formatDowntime(service) },
    {
      name: 'Image',
      header: 'IMAGE',
      value: ({ Spec }) => imageWithoutDigest(Spec?.TaskTemplate?.ContainerSpec?.Image ?? ''),
    },
    { name: 'Ports', header: 'PORTS', value: ({ Endpoint }) => formatPorts(Endpoint?.Ports ?? []) },
  ],
};

export function formatMode({ Spec }: Service): string {
  if (Spec?.Mode?.Global) return 'global';
  if (Spec?.Mode?.ReplicatedJob) return 'replicated job';
  if (Spec?.Mode?.GlobalJob) return 'global job';
  return Spec?.Mode?.Replicated ? 'replicated' : '';
}

const formatDowntime = ({ ServiceStatus }: Service) => (ServiceStatus?.Downtime ? ` (${ServiceStatus.Downtime})` : '');

function formatReplicas(service: Service): string {
  const { RunningTasks = 0, DesiredTasks = 0, CompletedTasks = 0 } = service.ServiceStatus ?? {};
  const running = `${RunningTasks}/${DesiredTasks}`;
  const { ReplicatedJob: job, GlobalJob } = service.Spec?.Mode ?? {};
  if (job) return `${running} (${CompletedTasks}/${job.TotalCompletions ?? 1} completed)`;
  // DesiredTasks of a global job excludes completed tasks
  if (GlobalJob) return `${running} (${CompletedTasks}/${CompletedTasks + DesiredTasks} completed)`;
  const maxPerNode = service.Spec?.TaskTemplate?.Placement?.MaxReplicas ?? 0;
  return maxPerNode > 0 && service.Spec?.Mode?.Replicated ? `${running} (max ${maxPerNode} per node)` : running;
}

/** Removes the pinned digest from an image reference. */
export function imageWithoutDigest(image: string): string {
  const at = image.indexOf('@');
  if (at < 0) return image;
  const name = image.slice(0, at);
  return /:[^/]*$/.test(name) ? name : image;
}

/** As `docker ps` does, for each host IP. */
export function formatPort(port: PortConfig): string[] {
  const { PublishedPort = 0, TargetPort = 0, Protocol = 'tcp' } = port;
  return formatHostIPs(port).map((host) => `${host}:${PublishedPort}->${TargetPort}/${Protocol}`);
}

/** Formats ingress ports, consecutive ones as a range: `*:8080->80/tcp`, `127.0.0.1:5432->5432/tcp`, `*:8000-8002->80-82/tcp`. */
export function formatPorts(ports: readonly PortConfig[]): string {
  const ingress = ports.filter((port) => (port.PublishMode || 'ingress') === 'ingress');
  const sorted = [...ingress].sort(
    (a, b) =>
      compareNames(a.Protocol ?? '', b.Protocol ?? '') ||
      (a.PublishedPort ?? 0) - (b.PublishedPort ?? 0) ||
      (a.TargetPort ?? 0) - (b.TargetPort ?? 0),
  );
  const ranges: { hosts: string; protocol: string; published: number; target: number; more: number }[] = [];
  for (const port of sorted) {
    const { Protocol: protocol = 'tcp', PublishedPort: published = 0, TargetPort: target = 0 } = port;
    const hosts = formatHostIPs(port).join(' ');
    const last = ranges.at(-1);
    const isNext =
      last !== undefined &&
      last.hosts === hosts &&
      last.protocol === protocol &&
      last.published + last.more + 1 === published &&
      last.target + last.more + 1 === target;
    if (isNext) last.more++;
    else ranges.push({ hosts, protocol, published, target, more: 0 });
  }
  const span = (first: number, more: number) => (more === 0 ? `${first}` : `${first}-${first + more}`);
  return ranges
    .flatMap(({ hosts, protocol, published, target, more }) =>
      hosts.split(' ').map((host) => `${host}:${span(published, more)}->${span(target, more)}/${protocol}`),
    )
    .join(', ');
}

export const serviceLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [filterFlag, listFormatFlag, quietFlag],
  async run(context, values) {
    await printServices(context, values, encodeFilters(values.get(filterFlag) ?? []));
  },
};

/** Prints the matching services sorted by name and returns their number. */
export async function printServices(
  context: CommandContext,
  values: FlagValues,
  filters: string | undefined,
): Promise<number> {
  const services = await context.client.get<Service[]>('/services', {
    query: { status: !values.get(quietFlag) || undefined, filters },
  });
  services.sort((a, b) => compareNames(a.Spec?.Name ?? '', b.Spec?.Name ?? ''));
  context.out.write(await formatList(serviceListing, services, values));
  if (!values.get(quietFlag)) warnOfFailingRequests(context, services);
  return services.length;
}

/** Beside the list, whose columns scripts read. */
export function warnOfFailingRequests({ err }: CommandContext, services: readonly Service[]): void {
  const names = services.filter(({ RequestsFail }) => RequestsFail).map(({ Spec }) => Spec?.Name ?? '');
  if (names.length > 0) err.write(`Warning: requests to ${abbreviatedList(names)} fail. For details: shoal status\n`);
}
