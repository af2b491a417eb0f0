import { ShoalError } from '../errors.js';
import { clusterSetting } from '../labels/cluster-setting.js';
import { labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';
import type { Cluster, IPAMConfig } from '../types.js';
import { contains, formatBlock, overlap, parseBlocks, parseCIDR, prefixLength } from './ip.js';

const privateBlocks = parseBlocks(['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16']);

const parseSubnet = expecting('a private (RFC 1918) /24 such as 10.253.83.0/24, or off', (text) => {
  if (text === 'off') return text;
  const block = parseCIDR(text)?.block;
  const isValid = block && prefixLength(block) === 24 && privateBlocks.some((one) => contains(one, block.first));
  return isValid ? formatBlock(block) : undefined;
});

export const proxySubnetLabel = labelRow('shoal.http.proxy-subnet', parseSubnet, {
  on: 'cluster',
  flag: 'http-proxy-subnet',
  // Far from where address pools begin, and not in 10.255.0.0/16, which old Swarm clusters and WSL use.
  default: '10.253.83.0/24',
  help: 'Private /24 subnet from which the HTTP proxy connects to tasks, or "off" to connect from node IP addresses',
  example: '192.168.83.0/24',
  guide: 'https.md#get-the-real-client-ip',
});

/** Undefined while the setting is off. */
export const proxyBlockOf = (cluster: Cluster | undefined) =>
  parseCIDR(clusterSetting(proxySubnetLabel, cluster))?.block;

/** Refuses a network whose containers would have the addresses that applications trust as the proxy's. */
export function checkProxyOverlap(configs: readonly IPAMConfig[], cluster: Cluster | undefined): void {
  const proxy = proxyBlockOf(cluster);
  const block = proxy && parseBlocks(configs.map(({ Subnet }) => Subnet)).find((one) => overlap(one, proxy));
  if (!block) return;
  throw new ShoalError(
    'invalid-argument',
    `subnet ${formatBlock(block)} overlaps ${formatBlock(proxy)}, the subnet of the HTTP proxy: choose another one, or change the cluster's --http-proxy-subnet`,
  );
}
