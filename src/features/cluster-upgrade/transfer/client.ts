// The requests by which a command reaches another node, through the manager that it talks to. They throw `DaemonError`, with the code
// `unavailable` for a node that does not answer, `failed-precondition` for its refusal, and `conflict` while it installs a package.
import { createReadStream } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import type { Client } from '../../../cli/base/client/client.js';
import type { NodeInstallation } from '../../../model/types.js';
import type { PackedInstallation } from '../package/pack.js';

const pathOf = (nodeID: string) => `/shoal/upgrade/nodes/${encodeURIComponent(nodeID)}`;
const piece_bytes = 1024 * 1024;

export function describeInstallation(client: Client, nodeID: string): Promise<NodeInstallation> {
  return client.get(pathOf(nodeID));
}

/** Resolves once the node holds the package, and has checked it. */
export async function sendPackage(
  client: Client,
  nodeID: string,
  { path, Package }: Pick<PackedInstallation, 'path' | 'Package'>,
  signal?: AbortSignal,
): Promise<NodeInstallation> {
  const {
    Kind: kind,
    Architecture: architecture,
    Version: version,
    Build: build,
    SHA256: sha256,
    Size: size,
  } = Package;
  const upload = createReadStream(path, { highWaterMark: piece_bytes });
  try {
    return await client.post(`${pathOf(nodeID)}/package`, {
      query: { kind, architecture, version, build, sha256, size },
      headers: { 'Content-Type': 'application/octet-stream' },
      upload: signal === undefined ? upload : addAbortSignal(signal, upload),
    });
  } finally {
    upload.destroy();
  }
}

/** Resolves once the node has begun to install the package that it holds: `LastInstall` is this one from then on. The options are those of `shoal upgrade`. */
export function installPackage(
  client: Client,
  nodeID: string,
  sha256: string,
  { force = false, timeout_ms = 0 }: { force?: boolean; timeout_ms?: number } = {},
): Promise<NodeInstallation> {
  const body = { SHA256: sha256, Force: force, TimeoutSeconds: Math.ceil(timeout_ms / 1000) };
  return client.post(`${pathOf(nodeID)}/install`, { body });
}
