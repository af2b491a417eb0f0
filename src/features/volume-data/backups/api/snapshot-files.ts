import { JSONBody, readJSON } from '../../../../api/http/request-body.js';
import type { Api, RequestContext } from '../../../../api/http/request-context.js';
import { requireManager } from '../../../../api/http/request-context.js';
import { sendJSON } from '../../../../api/http/response.js';
import { toJSON } from '../../../../model/encoding/message-json.js';
import { listedFiles_max } from '../../machine/backup-machine.js';
import { findRestore } from './restore.js';
import { requestedPath } from './restore-mode.js';
import { orderListing } from './snapshots.js';

/** Chooses the snapshot as a restore does, and shows it only to those who could restore it. */
export async function listFilesOfSnapshot(api: Api, context: RequestContext): Promise<void> {
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const view = await requireManager(api).read();
  const [Path, Offset] = [requestedPath(body), body.integer('Offset', 0, 2 ** 31)];
  const found = await findRestore(api, context, view, body);
  const { snapshot: Snapshot, reader, name } = found;
  const { Files } = await orderListing(api, context, found, reader, name, { IDPrefix: Snapshot.ID, Path, Offset });
  const NextOffset = Files.length < listedFiles_max ? 0 : Offset + Files.length;
  sendJSON(context, 200, toJSON('SnapshotFileList', { Snapshot, Files, NextOffset }));
}
