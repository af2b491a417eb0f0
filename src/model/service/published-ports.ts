import type { PortConfig, Service } from '../types.js';

/** Whether a port is published on every node, as Docker does by default, and not only on the task's node (host mode). */
export function isIngressPort({ PublishMode }: Pick<PortConfig, 'PublishMode'>): boolean {
  return PublishMode !== 'host';
}

/** Whether every node listens on it now: a port without a number gets one from the leader first. */
export function isPublishedInIngress(port: Pick<PortConfig, 'PublishMode' | 'PublishedPort'>): boolean {
  return isIngressPort(port) && port.PublishedPort > 0;
}

/** `<protocol>/<published port>`: only one service at a time may have it in ingress mode. */
export function publishedPortKey({ Protocol, PublishedPort }: Pick<PortConfig, 'Protocol' | 'PublishedPort'>): string {
  return `${Protocol || 'tcp'}/${PublishedPort}`;
}

/** The key of each port that a service publishes in ingress mode, requested or allocated. */
export function ingressPortKeys(service: Service): string[] {
  const requested = service.Spec?.EndpointSpec?.Ports ?? [];
  const allocated = service.Endpoint?.Ports ?? [];
  const keys = [...requested, ...allocated].filter(isPublishedInIngress).map(publishedPortKey);
  return [...new Set(keys)];
}

/** The most ingress ports of one task that an engine is ever asked to bind: it starts a process for each. */
export const engineBindings_max = 512;
