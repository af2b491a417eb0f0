import type { ServiceRules } from '../../manager/services/service-rules.js';
import { dataPathAddressOf } from '../../model/network/data-path.js';
import { isLoopback } from '../../model/network/ip.js';
import { sendsEncrypted } from '../../model/network/node-encryption.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { isEverywhere } from '../../model/service/port-syntax.js';
import type { PortConfig, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';

export const nodeEncryptionRules: ServiceRules = {
  specWarnings: (spec, view) =>
    sendsEncrypted(view.cluster()) ? [...directPortWarnings(spec, view), ...bypassWarnings(spec, view)] : [],
};

/** Clients may have a node's address from DNS or a file, where `bypassWarnings` cannot see it. */
function directPortWarnings({ Name, EndpointSpec }: ServiceSpec, view: View): string[] {
  const isDirect = (port: PortConfig) => !isCovered(port) && (isEverywhere(port) || !port.HostIPs.every(isLoopback));
  if (!EndpointSpec?.Ports.some(isDirect) || [...view.list('Node')].length === 1) return [];
  return [
    `${Name} publishes a port in host mode or at a fixed address, and connections to that address bypass node encryption: other services should use the name ${Name} on an overlay network, or TLS`,
  ];
}

const isCovered = (port: PortConfig) => port.PublishMode !== 'host' && isEverywhere(port);

/** For a variable such as `DATABASE_URL=postgres://203.0.113.2:5432`. The rest of its value may be secret. */
function bypassWarnings(spec: ServiceSpec, view: View): string[] {
  return (spec.TaskTemplate?.ContainerSpec?.Env ?? []).flatMap((variable) => {
    const [target, address, port] = /\b((?:\d{1,3}\.){3}\d{1,3}):(\d+)/.exec(variable) ?? [];
    if (target === undefined || /=(?:https|ssh):/.test(variable)) return [];
    const nodes = [...view.list('Node')];
    const node = nodes.find((one) => dataPathAddressOf(one) === address);
    if (node === undefined || nodes.length === 1 || isIngressPort(spec, view, Number(port))) return [];
    return `${variable.split('=')[0]} of ${spec.Name} names ${target} on ${nodeDisplayName(node)}, but node encryption covers only ingress ports at that address: use a service name on an overlay network, or TLS`;
  });
}

const isIngressPort = (spec: ServiceSpec, view: View, port: number) =>
  [spec.EndpointSpec, ...[...view.list('Service')].map(({ Endpoint }) => Endpoint)]
    .flatMap((endpoint) => endpoint?.Ports ?? [])
    .some((one) => one.PublishedPort === port && isCovered(one));
