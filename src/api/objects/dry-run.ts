import { checkOperations } from '../../manager/dry-run/cluster-simulation.js';
import { previewChange } from '../../manager/dry-run/preview.js';
import { complete } from '../../model/encoding/codec.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import type { OperationInit, PreviewChange } from '../../model/types.js';
import { wholeView } from '../../store/view.js';
import { authorizeChange } from '../access/change-rules.js';
import { withAllVolumes, withoutHiddenNames } from '../access/visible-view.js';
import type { ManagerBackend } from '../backend.js';
import { type Api, booleanParameter, type RequestContext } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import { checkChange } from './check-change.js';

/** Whether the request is a dry run: `?dryRun=true`, an extension of Docker's API. */
export function isDryRun(context: RequestContext): boolean {
  return booleanParameter(context, 'dryRun');
}

/** A dry run must change nothing: `dryRun` is rejected where it is not supported, the engine's endpoints included. */
export function rejectUnsupportedDryRun(context: RequestContext, supportsDryRun: boolean): void {
  const { method = 'GET' } = context.request;
  if (supportsDryRun || readOnlyMethods.has(method) || !isDryRun(context)) return;
  throw new ShoalError(
    'invalid-argument',
    `${method} ${context.path} does not support dryRun; supported: creating, updating and removing a service, updating a node, secret, config or the swarm, deploying and rolling back a stack, importing a swarm, moving a volume, pruning nodes, and draining a node`,
  );
}

const readOnlyMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

/** Responds with a `Preview` of what the operations would cause. Fails with the same errors as the real request. */
export async function sendDryRun(
  api: Api,
  context: RequestContext,
  manager: ManagerBackend,
  operations: readonly OperationInit[],
  changes: readonly PreviewChange[] = [],
  warnings: readonly string[] = [],
): Promise<void> {
  authorizeChange(context.caller, wholeView(manager.view), operations);
  const view = await manager.read();
  checkChange(context.caller, view, operations, api.clock.now());
  if (context.caller.stack !== '') {
    try {
      checkOperations(wholeView(view), operations, api.clock.now()); // others may have the name, or the port
    } catch (thrown) {
      throw withoutHiddenNames(view, thrown);
    }
  }
  const found = await previewChange(withAllVolumes(view), operations, api.clock.now(), api.random);
  const Warnings = [...warnings, ...found.Warnings];
  sendJSON(context, 200, toJSON('Preview', complete('Preview', { ...found, Changes: changes, Warnings })));
}
