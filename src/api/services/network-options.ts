import { findNetwork } from '../../manager/services/find-network.js';
import { ShoalError } from '../../model/errors.js';
import { contains, formatIP, parseCIDR, parseIP } from '../../model/network/ip.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import { subnetsOf } from '../../model/network/subnets.js';
import { networkOptions, parseNetworkOptionLabel } from '../../model/service/container-options/network-options.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Network, NetworkAttachmentConfig, ServiceSpec } from '../../model/types.js';
import { fail, quotedValue } from '../../model/validate/check.js';
import { type View, wholeView } from '../../store/view.js';

/**
 * Moves the options of networks from the service's labels to its attachments (in `spec`), whose targets are ids. Networks with a higher priority come
 * first. `serviceID` may keep its addresses. Throws `invalid-argument` for a network that the service is not on, and for an address that it cannot have.
 */
export function applyNetworkOptions(view: View, spec: ServiceSpec, serviceID: string): void {
  const attachments = networkAttachmentsOf(spec) as NetworkAttachmentConfig[];
  for (const attachment of attachments) Object.assign(attachment, { Addresses: [], Options: {} });
  for (const [label, value] of Object.entries(spec.Labels)) {
    const parsed = parseNetworkOptionLabel(label);
    if (parsed === undefined) continue;
    const where = `Spec.Labels[${quotedValue(label)}]`;
    const network = findNetwork(view, parsed.network);
    const attachment = attachments.find(({ Target }) => Target === network?.ID);
    if (network === undefined || attachment === undefined) {
      fail(where, `the service is not on a network ${quotedValue(parsed.network)}: remove the label as well`);
    }
    const text = networkOptions[parsed.option](value);
    if (parsed.option === 'ipv4-address' || parsed.option === 'ipv6-address') {
      checkAddress(view, where, network, text, serviceID);
      attachment.Addresses.push(text);
    } else attachment.Options[parsed.option] = text;
  }
  const priorityOf = ({ Options }: NetworkAttachmentConfig) => Number(Options.priority ?? 0);
  attachments.sort((a, b) => priorityOf(b) - priorityOf(a));
  for (const { Options } of attachments) delete Options.priority; // their order says it
}

function checkAddress(view: View, where: string, network: Network, text: string, serviceID: string): void {
  const address = parseIP(text)!;
  const name = network.Spec?.Name ?? network.ID;
  const subnet = subnetsOf(network).find(({ block }) => contains(block, address));
  // Only the nodes know the subnets of a per-node network.
  if (subnet === undefined && !isPerNode(network)) fail(where, `${text} is not in a subnet of network ${name}`);
  if (subnet?.reserved.has(address)) fail(where, `${text} is reserved in network ${name}`);
  const all = wholeView(view);
  const isTaken = ownerOf(all, network.ID, address, serviceID) !== undefined;
  const owner = ownerOf(view, network.ID, address, serviceID) ?? (isTaken ? 'another stack' : undefined);
  if (owner !== undefined) {
    throw new ShoalError(
      'invalid-argument',
      `${where}: ${formatIP(address)} is already in use on network ${name} by ${owner}`,
    );
  }
}

/** Another service or task that has the address, or requests it. */
function ownerOf(view: View, networkID: string, address: bigint, serviceID: string): string | undefined {
  const isIt = (text: string) => (parseCIDR(text)?.address ?? parseIP(text)) === address;
  const requestsIt = ({ Target, Addresses }: NetworkAttachmentConfig) => Target === networkID && Addresses.some(isIt);
  for (const { ID, Spec, Endpoint } of view.list('Service')) {
    const isVirtual = Endpoint?.VirtualIPs.some(({ NetworkID, Addr }) => NetworkID === networkID && isIt(Addr));
    if (isVirtual) return `the virtual IP of service ${Spec?.Name}`;
    if (ID !== serviceID && networkAttachmentsOf(Spec).some(requestsIt)) return `service ${Spec?.Name}`;
  }
  for (const { ID, ServiceID, ServiceName, Spec, Status, NetworksAttachments } of view.list('Task')) {
    if ((ServiceID === serviceID && serviceID !== '') || isFinal(Status?.State ?? '')) continue;
    // Its service has given the address up, so it is on its way out, and the next task waits for that.
    if (ServiceID !== '' && Spec?.Networks.some(requestsIt)) continue;
    const has = NetworksAttachments.some(({ Network, Addresses }) => Network?.ID === networkID && Addresses.some(isIt));
    if (has) return ServiceName === '' ? 'a container' : `task ${ID} of service ${ServiceName}`;
  }
  return undefined;
}
