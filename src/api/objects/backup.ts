import { createBackup } from '../../manager/backup/create-backup.js';
import { openBackup } from '../../manager/backup/open-backup.js';
import { ShoalError } from '../../model/errors.js';
import { JSONBody, readRequiredJSON } from '../http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import { sendJSON, streamBody } from '../http/response.js';
import type { Route } from '../http/router.js';
import { checkInactive } from './swarm.js';

/** Backups of the whole cluster; not in Docker's API. */
export const backupRoutes: readonly Route[] = [
  { method: 'POST', pattern: '/shoal/backup', access: 'admins', handle: create },
  { method: 'POST', pattern: '/shoal/backup/check', access: 'admins', handle: check },
  { method: 'POST', pattern: '/shoal/restore', access: 'admins', handle: restore },
];

/** Responds with the file. */
async function create(api: Api, context: RequestContext): Promise<void> {
  const passphrase = new JSONBody(await readRequiredJSON(api, context)).string('Passphrase');
  checkPassphrase(passphrase);
  const manager = requireManager(api);
  const file = createBackup(await manager.read(), passphrase, api.clock, manager.uploads);
  context.response.writeHead(200, { 'Content-Type': 'application/octet-stream' });
  await streamBody(context.response, file);
}

/** Opens a backup completely, and responds with what is in it. */
async function check(_api: Api, context: RequestContext): Promise<void> {
  const { header, store, notes } = await openBackup(context.request, passphraseOf(context), { keepsUploads: false });
  sendJSON(context, 200, {
    Version: header.version,
    ClusterID: header.clusterID,
    CreatedAt: header.createdAt,
    Services: store.count('Service'),
    Networks: store.count('Network'),
    Secrets: store.count('Secret'),
    Configs: store.count('Config'),
    Nodes: store.count('Node'),
    ...(notes.length > 0 && { Warnings: notes }),
  });
}

/** Makes this node the only manager of the cluster in the backup. */
async function restore(api: Api, context: RequestContext): Promise<void> {
  checkInactive(api);
  const address = (name: string) => context.query.get(name) ?? '';
  const nodeID = await api.backend.restore({
    listenAddress: address('listenAddr'),
    advertiseAddress: address('advertiseAddr'),
    dataPathAddress: address('dataPathAddr'),
    backup: context.request,
    passphrase: passphraseOf(context),
  });
  sendJSON(context, 200, nodeID);
}

/** In a header, since the body is the file: base64 of UTF-8. */
function passphraseOf({ request }: RequestContext): string {
  const passphrase = Buffer.from(String(request.headers['x-shoal-passphrase'] ?? ''), 'base64').toString('utf8');
  checkPassphrase(passphrase);
  return passphrase;
}

function checkPassphrase(passphrase: string): void {
  if (passphrase === '') throw new ShoalError('invalid-argument', 'Passphrase: must not be empty');
}
