import { memoized } from '../../model/collections.js';
import { complete } from '../../model/encoding/codec.js';
import { trafficOptions } from '../../model/labels/label-table.js';
import {
  type FallbackPorts,
  fallbackPortsOf,
  httpBackendID,
  httpTargetFor,
  isUrlPortLabel,
  type LabelledPorts,
  urlBackendID,
} from '../../model/service/http-backends.js';
import { isPublishedInIngress, publishedPortKey } from '../../model/service/published-ports.js';
import { isSticky, keepsHttpUntouched, takesBusyPorts, usesSourceNat } from '../../model/service/shoal-labels.js';
import { isPortWithheld } from '../../model/task/readiness.js';
import type { PortConfig, Route, RouteEndpoint, Service, Task, TaskAddress } from '../../model/types.js';
import { canaryShareOf } from './canary-share.js';

/** `httpPorts`: only of a backend of HTTP routes; all those of its service. */
export type RoutedPort = PortConfig & { httpPorts?: LabelledPorts; fallbacks?: FallbackPorts };

/**
 * The ingress ports of a service that have been given a published port, and the backends of its HTTP routes, by route id. Of two with the same id the
 * first counts.
 */
export function portsByRouteID(service: Service, httpPorts?: LabelledPorts): Map<string, RoutedPort> {
  const ports = new Map<string, RoutedPort>();
  const fallbacks = httpPorts && fallbackPortsOf(service, httpPorts);
  for (const [label, { Port: TargetPort }] of httpPorts ?? []) {
    const port = complete('PortConfig', { Protocol: 'tcp', TargetPort });
    if (isUrlPortLabel(label)) ports.set(urlBackendID(service.ID, TargetPort), port);
    else ports.set(httpBackendID(service.ID, TargetPort), { ...port, httpPorts, fallbacks });
  }
  for (const port of service.Endpoint?.Ports ?? []) {
    if (!isPublishedInIngress(port)) continue;
    const id = publishedPortKey(port);
    if (!ports.has(id)) ports.set(id, port);
  }
  return ports;
}

/** Whether a task may be sent traffic at all; which ports it serves is in its addresses. */
export function isServing(task: Task | undefined): task is Task & { Status: NonNullable<Task['Status']> } {
  return (
    task !== undefined &&
    task.DesiredState === 'running' &&
    task.Status?.State === 'running' &&
    task.Status.Addresses.length > 0
  );
}

/** The route of one port over tasks that are given in order of id. */
export function buildRoute(service: Service, id: string, port: RoutedPort, tasks: Iterable<Task>): Route {
  const protocol = protocolOf(port.Protocol);
  const labels = service.Spec?.Labels ?? {};
  const endpoints: RouteEndpoint[] = [];
  for (const task of tasks) {
    const endpoint = endpointOf(task, port);
    if (endpoint !== undefined) endpoints.push(endpoint);
  }
  return {
    ID: id,
    ServiceID: service.ID,
    ServiceName: service.Spec?.Name ?? '',
    Protocol: protocol,
    PublishedPort: port.PublishedPort,
    TargetPort: port.TargetPort,
    Endpoints: endpoints,
    UsesSourceNat: usesSourceNat(labels),
    Sticky: isSticky(labels),
    KeepsHttpUntouched: keepsHttpUntouched(labels),
    HostIPs: port.HostIPs,
    ...canaryShareOf(service),
    TakesBusyPort: takesBusyPorts(labels),
    ...trafficOptions(labels),
    ...(port.httpPorts && { CountsTraffic: true }), // the next release is compared with this one
  };
}

/** The task's endpoint for a port; undefined when it does not serve it. */
export function endpointOf(
  task: Task,
  { Protocol, TargetPort, httpPorts, fallbacks }: RoutedPort,
): RouteEndpoint | undefined {
  const target = httpPorts ? httpTargetFor(task, TargetPort, httpPorts, fallbacks) : TargetPort;
  const address = addressOf(task, protocolOf(Protocol), target);
  if (address === undefined) return undefined;
  const { Host, Port, ContainerAddress, LocalOnly } = address;
  const endpoint = { TaskID: task.ID, NodeID: task.NodeID, Host, Port, ContainerAddress, LocalOnly };
  return target === TargetPort ? endpoint : { ...endpoint, TargetPort: target };
}

function addressOf(task: Task, protocol: string, targetPort: number): TaskAddress | undefined {
  if (!isServing(task) || (protocol === 'tcp' && isPortWithheld(task, targetPort))) return undefined;
  const { Addresses } = task.Status;
  if (Addresses.length <= searched_max)
    return Addresses.find((address) => protocolOf(address.Protocol) === protocol && address.TargetPort === targetPort);
  return indexOf(Addresses).get(`${protocol}/${targetPort}`);
}

/** Of more addresses than this, a task gets an index: each of its ports has a route that looks for one. */
const searched_max = 16;
const indexOf = memoized(
  (addresses: readonly TaskAddress[]) =>
    new Map(addresses.map((one) => [`${protocolOf(one.Protocol)}/${one.TargetPort}`, one])),
);

function protocolOf(protocol: string): string {
  return protocol === '' ? 'tcp' : protocol; // Docker's default
}
