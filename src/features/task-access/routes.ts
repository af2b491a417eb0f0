import type { Api, RequestContext } from '../../api/http/request-context.js';
import type { Route } from '../../api/http/router.js';
import { openBrowserShell } from './exec/browser-shell.js';
import { runExec } from './exec/exec-session.js';
import { readProcessRequest, serveProcess } from './process/framed-client.js';
import { enterTask } from './task-target.js';

export const execRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/tasks/{id}/exec', access: 'operators', handle: execInTask },
  { method: 'GET', pattern: '/shoal/tasks/{id}/shell', access: 'operators', handle: openBrowserShell },
];

async function execInTask(api: Api, context: RequestContext): Promise<void> {
  const request = readProcessRequest(context);
  const target = await enterTask(api, context.caller, context.params.id!);
  await serveProcess(api, context, (client) => {
    const isStarting = target.task.Status?.State === 'starting';
    // Not for scripts, to which standard error is the command's.
    if (request.size && (target.isOneOfSeveral || isStarting)) {
      client.notice(`Using ${target.name} on node ${target.nodeName}${isStarting ? ' (not healthy yet)' : ''}`);
    }
    return runExec(api, context.caller, target, request, client);
  });
}
