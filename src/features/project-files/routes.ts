import { requireRole } from '../../api/access/permissions.js';
import { limitedError } from '../../api/access/volume-rules.js';
import { readRequiredJSON } from '../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { blobBatch_bytes, blobBatch_count } from '../../manager/uploads/blob-packs.js';
import { matchesStack } from '../../model/access/roles.js';
import { StreamReader } from '../../model/async/stream-reader.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { fail } from '../../model/validate/check.js';
import { blob_bytes_max, checkUploadSize, isBlobDigest, uploadLimits } from '../../model/volume/upload-format.js';
import { checkProjectMounts } from './deploy/apply-plan.js';
import { ProjectNodes } from './plan/project-nodes.js';
import { ProjectPlanner } from './plan/project-planner.js';

export const projectRoutes: readonly Route[] = [
  { method: 'POST', pattern: '/shoal/stacks/{name}/project', access: 'operators', handle: planProject },
  { method: 'POST', pattern: '/shoal/stacks/{name}/files', access: 'operators', handle: receiveFiles },
];

function ownStack({ caller, params }: RequestContext): string {
  if (caller.stack === '' || matchesStack(caller.stack, params.name!)) return params.name!;
  throw limitedError(caller, `${JSON.stringify(params.name)} is not one of them`);
}

async function planProject(api: Api, context: RequestContext): Promise<void> {
  const [stack, manager] = [ownStack(context), requireManager(api)];
  const request = fromJSON('ProjectRequest', await readRequiredJSON(api, context));
  if (request.Checkout === null) fail('Checkout', 'is required');
  if (request.RunningMounts.length > 0) requireRole(context.caller, 'admin', 'taking over the mounts of containers');
  const [view, { uploads }] = [await manager.read(), manager];
  if (!uploads) return sendJSON(context, 200, {});
  checkProjectMounts(stack, request.Mounts);
  const nodes = new ProjectNodes(view, api.backend.local().nodeID, (node) => manager.nodes.endpointOf(node));
  const entriesOf = async (upload: string) => (await uploads.store.decode(stack, upload.split(':')[1] ?? '')).entries;
  const planner = new ProjectPlanner(
    { view, stack, isAdmin: context.caller.role === 'admin', nodes, entriesOf },
    request,
  );
  sendJSON(context, 200, toJSON('ProjectPlan', await planner.plan()));
}

/** Stores the blobs of the body, and responds with those that the uploads still lack. */
async function receiveFiles(api: Api, context: RequestContext): Promise<void> {
  const [Stack, { uploads }] = [ownStack(context), requireManager(api)];
  if (!uploads) throw new ShoalError('not-supported', 'this manager stores no uploads');
  const digests = [...new Set(context.query.get('uploads')?.split(',').filter(Boolean))];
  if (!digests.every(isBlobDigest)) fail('uploads', 'must be SHA-256 digests, separated by commas');
  uploads.lease(Stack, digests);
  const reader = new StreamReader(context.request);
  let failure: unknown;
  for (let [total_bytes, count] = [0, 0]; !(await reader.isAtEnd());) {
    const Blobs: Buffer[] = [];
    const end_bytes = total_bytes + blobBatch_bytes;
    while (total_bytes < end_bytes && Blobs.length < blobBatch_count && !(await reader.isAtEnd())) {
      Blobs.push(await reader.frame(blob_bytes_max));
      total_bytes += Blobs.at(-1)!.length;
      checkUploadSize([], total_bytes > uploadLimits.bytes || ++count > 2 * uploadLimits.entries);
    }
    // The rest is still read: a client that is cut off while it sends would not learn the reason.
    failure ??= await uploads.store.add({ Stack, Blobs }).catch((error) => error);
  }
  if (failure) throw failure;
  sendJSON(context, 200, toJSON('MissingBlobs', await uploads.store.findMissing(Stack, digests)));
}
