// What the tunnel does not carry: a node's own address stays outside it, except at ingress ports and the HTTP proxy.
import { isLoopback } from '../../model/network/ip.js';
import { isEverywhere } from '../../model/service/port-syntax.js';
import type { PortConfig, ServiceSpec } from '../../model/types.js';

export const isCovered = (port: PortConfig) => port.PublishMode !== 'host' && isEverywhere(port);

const isDirect = (port: PortConfig) => !isCovered(port) && (isEverywhere(port) || !port.HostIPs.every(isLoopback));

export const hasDirectPort = ({ EndpointSpec }: ServiceSpec) => EndpointSpec?.Ports.some(isDirect) ?? false;
