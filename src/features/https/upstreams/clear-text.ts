import { dataPathAddressOf } from '../../../model/network/data-path.js';
import { isPublicAddress } from '../../../model/network/node-encryption.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { sourcesOfNode } from '../routes/cluster-sources.js';
import { labelledUrlsOf } from './authors.js';
import { parseUpstreamURL } from './url-backend.js';

/** Node encryption covers a node's address only at published ports, and only while they are published. */
export function clearTextWarnings(spec: ServiceSpec, view: View): string[] {
  const urls = [...labelledUrlsOf(spec).values()].flatMap((url) => parseUpstreamURL(url) ?? []);
  const hosts = urls.filter(({ protocol }) => protocol !== 'https').map(({ host }) => host.replace(/[[\]]/g, ''));
  return [...new Set(hosts)].filter(isPublicAddress).flatMap((host) => {
    const nodes = [...view.list('Node')];
    const node = nodes.find((one) => [dataPathAddressOf(one), ...sourcesOfNode(one)].includes(host));
    if (node === undefined || nodes.length === 1) return [];
    return `${spec.Name} has a URL without TLS at ${host}, the public address of ${nodeDisplayName(node)}, so other nodes may send its requests in clear text, even with node encryption: use http://SERVICE:PORT or https`;
  });
}
