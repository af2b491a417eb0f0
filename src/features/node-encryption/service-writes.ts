import type { ServiceRules } from '../../manager/services/service-rules.js';
import { dataPathAddressOf } from '../../model/network/data-path.js';
import { sendsEncrypted } from '../../model/network/node-encryption.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { isAttachedToHost } from '../../model/service/service-networks.js';
import type { ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { hasDirectPort, isCovered } from './coverage.js';

export const nodeEncryptionRules: ServiceRules = {
  specWarnings: (spec, view) =>
    sendsEncrypted(view.cluster()) ? [...directAccessWarnings(spec, view), ...bypassWarnings(spec, view)] : [],
};

/** Clients may have a node's address from DNS or a file, where `bypassWarnings` cannot see it. */
function directAccessWarnings(spec: ServiceSpec, view: View): string[] {
  if ([...view.list('Node')].length === 1) return [];
  const { Name } = spec;
  if (isAttachedToHost(spec))
    return [
      `${Name} uses the host's network, so its connections to and from other nodes bypass node encryption: use an overlay network, or TLS`,
    ];
  if (!hasDirectPort(spec)) return [];
  return [
    `${Name} publishes a port in host mode or at a fixed address, and connections to that address bypass node encryption: other services should use the name ${Name} on an overlay network, or TLS`,
  ];
}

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
