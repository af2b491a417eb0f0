import type { ManagerBackend } from '../../../api/backend.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { parseLogFilters } from '../../../api/logs/log-query.js';
import { LogResponse, logRetry_ms } from '../../../api/logs/log-response.js';
import { resolveReference } from '../../../api/objects/resolve-reference.js';
import { readNodeLog, searchesLogs } from '../../../manager/logs/node-log-client.js';
import type { Clock } from '../../../model/async/clock.js';
import { pause } from '../../../model/async/pause.js';
import type { LogBatches } from '../../../model/encoding/log-parser.js';
import { ShoalError } from '../../../model/errors.js';
import { levelOf, versionOfLevel } from '../../../model/feature-level.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { AccessLogSource, LogSelection, Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { unixTimeOf } from '../../../worker/logs/log-search.js';
import { archivesAccessLog } from '../publishing/settings.js';
import { httpRoleOf } from '../routes/node-roles.js';

/** Merges the access logs of all proxies. Needs no quorum, as they serve without one. */
export async function streamAccessLogs(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read().catch(() => manager.view);
  const filters = parseLogFilters(context);
  const Selection = { ...filters, Patterns: [...filters.Patterns, ...hostPatterns(context.query.get('host'))] };
  const Access = visibleRequests(view, context);
  if (!archivesAccessLog(view.cluster())) {
    const advice = 'To turn it on, run "shoal swarm update --http-access-log on"';
    throw new ShoalError('failed-precondition', `the access log is off. ${advice}`);
  }
  const output = new LogResponse(context, api.clock, Selection, false);
  const added = new Set<string>();
  const add = (node: Node) => {
    if (added.has(node.ID) || node.SuccessorID || httpRoleOf(node) !== 'proxy') return;
    added.add(node.ID);
    const end = Buffer.from(`,"node":${JSON.stringify(nodeDisplayName(node))}}\n`);
    const log = readProxyLog(manager, api.clock, node, { Selection, Access }, output);
    void output.add(log, ({ line }) => Buffer.concat([line.subarray(0, -'}\n'.length), end]));
  };
  for (const node of view.list('Node')) add(node);
  if (!Selection.Follow) output.close();
  const unwatch = manager.watch(({ changes }) => {
    for (const { kind, after } of changes) if (Selection.Follow && kind === 'Node' && after) add(after as Node);
  });
  await output.send().finally(unwatch);
}

/** By ID, so that the next owner of a service name or hostname does not see the former one's visitors. */
function visibleRequests(view: View, { query, caller }: RequestContext): AccessLogSource {
  const service = query.get('service');
  if (service) return { IsAll: false, ServiceIDs: [resolveReference(view, 'Service', service).ID] };
  const IsAll = caller.stack === '';
  return { IsAll, ServiceIDs: IsAll ? [] : Array.from(view.list('Service'), ({ ID }) => ID) };
}

function hostPatterns(host: string | null): string[] {
  if (!host) return [];
  if (!/^(\*\.)?[\w.-]{1,253}$/.test(host))
    throw new ShoalError('invalid-argument', `${JSON.stringify(host)} is not a hostname, such as shop.example.com`);
  return [`(?i)"host":"${host.replaceAll('.', '\\.').replace('*', '[^."]+')}\\.?[:"]`];
}

/** When following, it resumes after a lost connection for as long as the node exists. Never throws. */
async function* readProxyLog(
  manager: ManagerBackend,
  clock: Clock,
  proxy: Node,
  { Selection, Access }: { Selection: LogSelection; Access: AccessLogSource },
  output: LogResponse,
): LogBatches {
  const name = nodeDisplayName(proxy);
  let lastTimestamp = '';
  let hasWarned = false;
  for (let node: Node | undefined = proxy; node; node = manager.view.get('Node', proxy.ID)) {
    const resumeAfter = lastTimestamp;
    const resumed = resumeAfter !== '' && { Tail: 'all', Since: unixTimeOf(resumeAfter) };
    try {
      if (!searchesLogs(node)) throw new Error(`it needs Shoal ${versionOfLevel(levelOf('releases'))} or newer`);
      const request = { Selection: { ...Selection, ...resumed }, Access };
      for await (const batch of readNodeLog(manager.nodes, node, request, output.signal)) {
        hasWarned = false;
        lastTimestamp = batch.at(-1)?.timestamp ?? lastTimestamp;
        yield batch.filter(({ timestamp }) => timestamp > resumeAfter);
      }
    } catch (thrown) {
      const reason = output.explain(thrown);
      if (reason === undefined) return;
      if (!Selection.Follow) output.recordFailure(name, reason);
      else if (!hasWarned) output.warn(`cannot read the access log of node ${name}, retrying: ${reason}`);
      hasWarned = true;
    }
    if (!Selection.Follow) return;
    await pause(clock, logRetry_ms, output.signal);
  }
}
