import { splitPair } from '../../model/text.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, listFlag, textFlag } from '../base/command-line/flag.js';
import { parseLabel } from '../base/output/labels.js';
import { groupBySubnet } from './ipam.js';

const none = { defaultText: 'map[]', kind: 'map' } as const;
const attachable = booleanFlag('attachable', 'Enable manual container attachment');
const further = listFlag('aux-address', 'Auxiliary IPv4 or IPv6 addresses used by Network driver', splitPair, none);
const configFrom = textFlag('config-from', 'The network from which to copy the configuration', { values: 'network' });
const configOnly = booleanFlag('config-only', 'Create a configuration only network');
const driver = textFlag('driver', 'Driver to manage the Network', {
  short: 'd',
  defaultText: '"bridge"',
  values: ['overlay', 'bridge', 'host', 'ipvlan', 'macvlan', 'none'],
});
const gateway = listFlag('gateway', 'IPv4 or IPv6 Gateway for the master subnet', String, { kind: 'strings' });
const ingress = booleanFlag('ingress', 'Create swarm routing-mesh network');
const internal = booleanFlag('internal', 'Restrict external access to the network');
const range = listFlag('ip-range', 'Allocate container ip from a sub-range', String, { kind: 'strings' });
const ipamDriver = textFlag('ipam-driver', 'IP Address Management Driver', { defaultText: '"default"' });
const ipamOption = listFlag('ipam-opt', 'Set IPAM driver specific options', splitPair, none);
const ipv4 = booleanFlag('ipv4', 'Enable or disable IPv4 address assignment', { defaultText: 'true' });
const ipv6 = booleanFlag('ipv6', 'Enable or disable IPv6 address assignment');
const label = listFlag('label', 'Set metadata on a network', parseLabel);
const option = listFlag('opt', 'Set driver specific options', splitPair, { short: 'o', ...none });
const scope = textFlag('scope', "Control the network's scope", { values: ['swarm', 'local'] });
const subnet = listFlag('subnet', 'Subnet in CIDR format that represents a network segment', String, {
  kind: 'strings',
});

/** With `-d overlay` the network belongs to the cluster, otherwise to the node's engine. */
export const networkCreate: CommandSpec = {
  usage: '[OPTIONS] NETWORK',
  flags: [
    attachable,
    further,
    configFrom,
    configOnly,
    driver,
    gateway,
    ingress,
    internal,
    range,
    ipamDriver,
    ipamOption,
    ipv4,
    ipv6,
    label,
    option,
    scope,
    subnet,
  ],
  async run(context, values, [Name]) {
    const from = values.get(configFrom) ?? '';
    const Config = groupBySubnet(
      values.get(subnet) ?? [],
      values.get(range) ?? [],
      values.get(gateway) ?? [],
      values.get(further) ?? [],
    );
    const { Id, Warning } = await context.client.post<{ Id: string; Warning?: string }>('/networks/create', {
      body: {
        Name,
        Driver: values.get(driver) ?? (from === '' ? 'bridge' : ''),
        Scope: values.get(scope) ?? '',
        ...(values.has(ipv4) && { EnableIPv4: values.get(ipv4) }),
        ...(values.has(ipv6) && { EnableIPv6: values.get(ipv6) }),
        IPAM: {
          Driver: values.get(ipamDriver) ?? 'default',
          Options: Object.fromEntries(values.get(ipamOption) ?? []),
          Config,
        },
        Internal: values.get(internal) ?? false,
        Attachable: values.get(attachable) ?? false,
        Ingress: values.get(ingress) ?? false,
        ConfigOnly: values.get(configOnly) ?? false,
        ...(from !== '' && { ConfigFrom: { Network: from } }),
        Options: Object.fromEntries(values.get(option) ?? []),
        Labels: Object.fromEntries(values.get(label) ?? []),
      },
    });
    if (Warning) context.err.write(`WARNING: ${Warning}\n`);
    context.out.write(`${Id}\n`);
  },
};
