import { parseIP } from '../../../model/network/ip.js';
import { isJob } from '../../../model/service/service-mode.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import type { Service, ServiceSpec } from '../../../model/types.js';

export const dockerHostName = 'host.docker.internal';

export const isLocalhost = (host: string) => /^(?:localhost|127\.[\d.]+|0\.0\.0\.0|::1?)$/.test(host);

/** Such a name is only ever resolved by Docker, or by a search domain. */
export const isShortName = (host: string) => /^(?:tasks\.)?[^.:]+$/.test(host) && !isLocalhost(host);

/** The names and fixed addresses by which containers find the service, each with the networks on which it holds. */
export function networkNamesOf(spec: ServiceSpec | null | undefined): Map<string, string[]> {
  const names = new Map<string, string[]>();
  if (!spec || isJob(spec.Mode)) return names;
  const add = (name: string, networks: string[]) => names.set(name, [...(names.get(name) ?? []), ...networks]);
  const addName = (given: string, networks: string[]) => {
    const name = given.toLowerCase();
    if (name === '' || name === dockerHostName || isLocalhost(name) || parseIP(name) !== undefined) return;
    add(name, networks);
    add(`tasks.${name}`, networks);
  };
  const attachments = networkAttachmentsOf(spec);
  const all = attachments.map(({ Target }) => Target);
  for (const name of [spec.Name, nameInStack(spec), spec.TaskTemplate?.ContainerSpec?.Hostname])
    addName(name ?? '', all);
  for (const { Target, Aliases, Addresses } of attachments) {
    for (const alias of Aliases) addName(alias, [Target]);
    for (const address of Addresses) add(address.split('/')[0]!, [Target]);
  }
  return names;
}

export function servicesByNetworkName(services: Iterable<Service>) {
  const byName = new Map<string, { service: Service; networks: string[] }[]>();
  for (const service of services) {
    for (const [name, networks] of networkNamesOf(service.Spec))
      byName.getOrInsert(name, []).push({ service, networks });
  }
  return byName;
}

/** Undefined unless the service's name begins with that of its stack. */
export function nameInStack({ Name, Labels }: ServiceSpec): string | undefined {
  const prefix = `${Labels[stackLabel]}_`;
  return Name.startsWith(prefix) ? Name.slice(prefix.length) : undefined;
}
