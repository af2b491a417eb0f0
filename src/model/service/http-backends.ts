import type { Service, Task, TaskHttpPort } from '../types.js';

const prefix = 'http/';

/** The id of the `Route` that has the tasks behind a port of HTTP routes. Nodes publish no port for it. */
export const httpBackendID = (serviceID: string, port: number) => `${prefix}${serviceID}/${port}`;

export const isHttpBackend = ({ ID }: { ID: string }) => ID.startsWith(prefix);

/** The ports to which a service's HTTP routes lead, by the label that names each. A task of a former spec may have another port for a label. */
export type LabelledPorts = ReadonlyMap<string, number>;

/** The ports of its container at which proxies are to reach the task. */
export function httpTargetsOf({ Http }: Pick<Task, 'Http'>): number[] {
  return [...new Set(Http?.Ports.flatMap(({ Port, FormerPort }) => (FormerPort ? [Port, FormerPort] : Port)))];
}

/** Whether only another container can have one of the task's HTTP ports. */
export function lacksHttpPort({ Http, Status }: Task): boolean {
  return !!Status?.Lacking && (Http?.Ports ?? []).some(({ Port }) => Status.Lacking?.Ports.includes(Port));
}

/** The task's routes whose port label was changed by the service's last update. That replaces no task. */
export function repointedHttpPorts({ Spec, PreviousSpec }: Service, { Http }: Task): TaskHttpPort[] {
  return (PreviousSpec && Http?.Ports.filter(({ Label }) => Spec?.Labels[Label] !== PreviousSpec.Labels[Label])) ?? [];
}

const isReachedAt = ({ Status }: Task, port: number) =>
  Status?.Addresses.some(({ Protocol, TargetPort }) => Protocol === 'tcp' && TargetPort === port) ?? false;

/** The port of the entry, or the one before it until the task's node has an address for it. */
export function servedHttpPort(task: Task, { Port, FormerPort }: TaskHttpPort): number {
  return FormerPort !== 0 && !isReachedAt(task, Port) ? FormerPort : Port;
}

/** The port at which the task takes what its service's routes send to `port`. */
export function httpTargetFor(task: Task, port: number, wanted: LabelledPorts): number {
  const own = (task.Http?.Ports ?? []).filter(({ Label }) => wanted.get(Label) === port);
  const served = new Set(own.map((entry) => servedHttpPort(task, entry)));
  // Routes that had different ports may have different passwords: neither port stands in for both.
  return served.size === 1 ? [...served][0]! : port;
}
