import type { Network, NetworkAttachmentConfig } from '../../../model/api-types.js';
import {
  type NetworkOption,
  networkOptionLabel,
  networkOptions,
  parseNetworkOptionLabel,
} from '../../../model/service/container-options/network-options.js';
import { splitKeyValues } from '../../../model/shell-words.js';
import { objectPath } from '../../base/client/client.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';

/** Fields of `--network` that the API has no field for, as `docker run` names them. */
const optionFields: Readonly<Record<string, NetworkOption>> = {
  ip: 'ipv4-address',
  ip6: 'ipv6-address',
  'mac-address': 'mac-address',
  'link-local-ip': 'link-local-ips',
  priority: 'priority',
  'gw-priority': 'gw-priority',
};

/**
 * Parses `--network`: a name, or `name=net,alias=web,driver-opt=key=value,ip=10.0.0.5`. Options for `moveNetworkOptionsToLabels` are returned in
 * `Options`. Throws with the field that is wrong.
 */
export function parseNetwork(text: string): NetworkAttachmentConfig {
  if (!text.includes('=')) {
    if (text === '') throw new Error('network name must be specified');
    return { Target: text };
  }
  const attachment: NetworkAttachmentConfig & { Aliases?: string[] } = { Target: '' };
  const options: Record<string, string> = {};
  const labelled: Record<string, string> = {};
  for (const { key, value, field } of splitKeyValues(text)) {
    if (value === undefined) throw new Error(`invalid field ${field} in ${text}`);
    if (key === 'name') attachment.Target = value;
    else if (key === 'alias') attachment.Aliases = [...(attachment.Aliases ?? []), value];
    else if (key === 'driver-opt') {
      const equals = value.indexOf('=');
      if (equals < 1) throw new Error('invalid key value pair format in driver options');
      options[value.slice(0, equals).trim().toLowerCase()] = value.slice(equals + 1);
    } else if (Object.hasOwn(optionFields, key)) {
      const option = optionFields[key]!;
      const before = key === 'link-local-ip' && labelled[option] !== undefined ? `${labelled[option]},` : '';
      labelled[option] = before + networkOptions[option](value);
    } else {
      throw new Error(`invalid field key ${key}: use name, alias, driver-opt, ${Object.keys(optionFields).join(', ')}`);
    }
  }
  if (!attachment.Target) throw new Error('network name/id is not specified');
  if (Object.keys(labelled).length > 0) attachment.Options = labelled;
  return Object.keys(options).length === 0 ? attachment : { ...attachment, DriverOpts: options };
}

/** The attachments without `Options`, which become labels of the service. */
export function moveNetworkOptionsToLabels(attachments: readonly NetworkAttachmentConfig[]): {
  attachments: NetworkAttachmentConfig[];
  labels: Record<string, string>;
} {
  const labels = attachments.flatMap(({ Target = '', Options = {} }) =>
    Object.entries(Options).map(([option, value]) => [networkOptionLabel(Target, option as NetworkOption), value]),
  );
  return {
    attachments: attachments.map(({ Options: _moved, ...attachment }) => attachment),
    labels: Object.fromEntries(labels) as Record<string, string>,
  };
}

/** The labels without the options of networks that the service leaves. */
export async function removeNetworkOptions(
  context: CommandContext,
  labels: Readonly<Record<string, string>>,
  removedIDs: readonly string[],
): Promise<Record<string, string>> {
  const kept: Record<string, string> = {};
  for (const [label, value] of Object.entries(labels)) {
    const network = removedIDs.length === 0 ? undefined : parseNetworkOptionLabel(label)?.network;
    if (network === undefined || !removedIDs.includes(await getNetworkID(context, network))) kept[label] = value;
  }
  return kept;
}

/** The ID of an overlay network by name or ID. */
export async function getNetworkID(context: CommandContext, name: string): Promise<string> {
  const network = await context.client.get<Network>(objectPath('networks', name), { query: { scope: 'swarm' } });
  if (!network.Id) throw new CliError(`network ${name} not found`);
  return network.Id;
}

/** Replaces network names with IDs. */
export async function resolveNetworks(
  context: CommandContext,
  attachments: readonly NetworkAttachmentConfig[],
): Promise<NetworkAttachmentConfig[]> {
  const resolved: NetworkAttachmentConfig[] = [];
  for (const each of attachments) resolved.push({ ...each, Target: await getNetworkID(context, each.Target ?? '') });
  return resolved;
}
