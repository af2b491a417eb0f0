/** Where a published port accepts connections. */
export function portReach({
  PublishMode,
  HostIPs = [],
}: {
  PublishMode?: string;
  HostIPs?: readonly string[];
}): string {
  const nodes = PublishMode === 'host' ? 'on the node of each task' : 'on every node';
  if (HostIPs.length === 0 || HostIPs.some((address) => address === '0.0.0.0' || address === '::')) return nodes;
  const isLocal = HostIPs.every((address) => address.startsWith('127.') || address === '::1');
  return `at ${HostIPs.join(', ')} only${isLocal ? ', not reachable from other machines' : ''}`;
}
