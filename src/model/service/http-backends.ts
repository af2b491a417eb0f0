import { isDeepStrictEqual } from 'node:util';
import { memoized } from '../collections.js';
import type { Cluster, HttpUpstreams, Service, Task, TaskHttpPort } from '../types.js';

const prefix = 'http/';

/** The id of the `Route` that has the tasks behind a port of HTTP routes. Nodes publish no port for it. */
export const httpBackendID = (serviceID: string, port: number) => `${prefix}${serviceID}/${port}`;

/** Of a port that a URL names. No task has another in its place. */
export const urlBackendID = (serviceID: string, port: number) => `${httpBackendID(serviceID, port)}/url`;

export const isHttpBackend = ({ ID }: { ID: string }) => ID.startsWith(prefix);

/** Undefined for any other id than those two. */
export function parseBackendID(ID: string): { serviceID: string; port: number; isOfURL: boolean } | undefined {
  const [, serviceID = '', port, suffix] = ID.split('/');
  return isHttpBackend({ ID }) ? { serviceID, port: Number(port), isOfURL: suffix !== undefined } : undefined;
}

export type LabelledPort = Pick<TaskHttpPort, 'Port' | 'Exposed'>;

/** The ports to which a service's HTTP routes lead, by the label that names each. A task of a former spec may have another port for a label. */
export type LabelledPorts = ReadonlyMap<string, LabelledPort>;

/** Stands for the label of a port that a URL names. */
export const urlPortLabel = (port: number) => `url:${port}`;
export const isUrlPortLabel = (label: string) => label.startsWith('url:');

const noUpstreams: HttpUpstreams = { Names: [] };
const urlPortsIn = memoized(({ Names }: HttpUpstreams) => {
  const ports = new Map<string, number[]>();
  for (const id of new Set(Names.flatMap(({ RouteIDs }) => RouteIDs).sort())) {
    const { serviceID, port } = parseBackendID(id)!;
    ports.getOrInsert(serviceID, []).push(port);
  }
  return ports;
});

/** The ports that the URLs of routes name, by service id. */
export const urlPortsOf = (cluster: Cluster | undefined) => urlPortsIn(cluster?.HttpUpstreams ?? noUpstreams);

export function servicesWithOtherUrlPorts(before: Cluster | undefined, after: Cluster | undefined): string[] {
  const [was, is] = [urlPortsOf(before), urlPortsOf(after)];
  return [...new Set([...was.keys(), ...is.keys()])].filter((id) => !isDeepStrictEqual(was.get(id), is.get(id)));
}

/** What decides which labels of services are HTTP routes. */
export function routeSettingsOf(cluster: Cluster | undefined): unknown {
  const { HasReadFiles, HasUnreadSettings, ServiceName } = cluster?.Traefik ?? {};
  return [cluster?.Spec?.Labels, HasReadFiles, HasUnreadSettings, ServiceName];
}

export type TaskPorts = Pick<Task, 'Http'> & Partial<Pick<Task, 'Status'>>;

/** The port that the entry means for the task; 0 if it has none. Its node and the managers both derive it from what the node reports. */
export function containerPortOf({ Status }: TaskPorts, { Port, Exposed }: LabelledPort): number {
  const ofImage = Status?.ImagePorts?.Ports;
  if (!Exposed || !ofImage) return Port;
  const preferred = Exposed.Ports.length > 0 ? Exposed.Ports : ofImage;
  const ports = Exposed.PrefersDefault ? preferred : [Port, ...Exposed.Ports, ...ofImage].filter(Boolean);
  return ports.length === 0 || (Exposed.PrefersDefault && ports.includes(Port)) ? Port : Math.min(...ports);
}

/** The task's entries, with the ports that they mean for it. */
export function httpPortsOfTask(task: TaskPorts): readonly TaskHttpPort[] {
  return (task.Http?.Ports ?? []).flatMap((entry) => {
    if (!entry.Exposed) return entry;
    const Port = containerPortOf(task, entry);
    return Port === 0 ? [] : { Label: entry.Label, Port, FormerPort: entry.FormerPort === Port ? 0 : entry.FormerPort };
  });
}

/** The ports of its container at which proxies are to reach the task. */
export function httpTargetsOf(task: TaskPorts): number[] {
  return [
    ...new Set(httpPortsOfTask(task).flatMap(({ Port, FormerPort }) => (FormerPort ? [Port, FormerPort] : Port))),
  ];
}

/** Whether only another container can have one of the task's HTTP ports. */
export function lacksHttpPort(task: Task): boolean {
  const lacking = task.Status?.Lacking?.Ports;
  return !!lacking && httpPortsOfTask(task).some(({ Port }) => lacking.includes(Port));
}

/** The task's routes whose port label was changed by the service's last update. That replaces no task. */
export function repointedHttpPorts({ Spec, PreviousSpec }: Service, task: Task): TaskHttpPort[] {
  return PreviousSpec
    ? httpPortsOfTask(task).filter(({ Label }) => Spec?.Labels[Label] !== PreviousSpec.Labels[Label])
    : [];
}

/** The values that port labels had before a failed update; undefined for one that was not set. */
export type FallbackPorts = ReadonlyMap<string, string | undefined>;

/** Only if a failed update changed no labels but ports of routes. The former ports then have the same guards as before, and can go on serving. */
export function fallbackPortsOf(
  { Spec, PreviousSpec, UpdateStatus }: Service,
  ports: LabelledPorts,
): FallbackPorts | undefined {
  if (UpdateStatus?.State !== 'paused' || !Spec || !PreviousSpec) return undefined;
  const names = Object.keys({ ...Spec.Labels, ...PreviousSpec.Labels });
  const changed = names.filter((name) => Spec.Labels[name] !== PreviousSpec.Labels[name]);
  if (!changed.every((name) => ports.has(name))) return undefined;
  return new Map(changed.map((name) => [name, PreviousSpec.Labels[name]]));
}

/** A task's former port may be from an earlier update, and have had other guards. */
function mayFallBack({ Status }: Task, { Label, FormerPort }: TaskHttpPort, fallbacks?: FallbackPorts): boolean {
  if (!fallbacks?.has(Label)) return false;
  const named = fallbacks.get(Label);
  const defaults = [80, ...(Status?.ImagePorts?.Ports.length === 1 ? Status.ImagePorts.Ports : [])];
  return named === undefined ? defaults.includes(FormerPort) : Number(named) === FormerPort;
}

const isReachedAt = ({ Status }: Task, port: number) =>
  Status?.Addresses.some(({ Protocol, TargetPort }) => Protocol === 'tcp' && TargetPort === port) ?? false;

/** The port of the entry, or the one before it until the task's node has an address for it. `fallsBack`: also while nothing listens there. */
export function servedHttpPort(task: Task, entry: TaskHttpPort, fallsBack = false): number {
  const port = containerPortOf(task, entry);
  const isUsable = isReachedAt(task, port) && !(fallsBack && task.Status?.Listening?.Closed.includes(port));
  return entry.FormerPort !== 0 && !isUsable ? entry.FormerPort : port;
}

/** The port at which the task takes what its service's routes send to `port`. */
export function httpTargetFor(task: Task, port: number, wanted: LabelledPorts, fallbacks?: FallbackPorts): number {
  const own = (task.Http?.Ports ?? []).filter(
    ({ Label }) => wanted.get(Label)?.Port === port && !isUrlPortLabel(Label),
  );
  const served = new Set(own.map((entry) => servedHttpPort(task, entry, mayFallBack(task, entry, fallbacks))));
  // Routes that had different ports may have different passwords: neither port stands in for both.
  return served.size === 1 ? [...served][0]! : port;
}
