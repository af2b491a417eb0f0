import type { ManagerBackend } from '../../../api/backend.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { parseLogFilters } from '../../../api/logs/log-query.js';
import { LogResponse } from '../../../api/logs/log-response.js';
import { resolveReference } from '../../../api/objects/resolve-reference.js';
import { readNodeLog } from '../../../manager/logs/node-log-client.js';
import type { LogBatches } from '../../../model/encoding/log-parser.js';
import { ShoalError } from '../../../model/errors.js';
import { diskLabels } from '../../../model/node/disk-labels.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { AccessLogSource, Cluster, LogSelection, Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { archivesAccessLog } from '../publishing/proxy-options.js';
import { httpRoleOf } from '../routes/node-roles.js';

/** Merges the access logs of all proxies. Needs no quorum, as they serve without one. */
export async function streamAccessLogs(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read().catch(() => manager.view);
  const filters = parseLogFilters(context);
  const Selection = { ...filters, Patterns: [...filters.Patterns, ...hostPatterns(context.query.get('host'))] };
  const Access = visibleRequests(view, context);
  requireArchive(view.cluster());
  const output = new LogResponse(context, api.clock, Selection, false);
  const added = new Set<string>();
  const add = (node: Node) => {
    if (added.has(node.ID) || node.SuccessorID || httpRoleOf(node) !== 'proxy') return;
    added.add(node.ID);
    const end = Buffer.from(`,"node":${JSON.stringify(nodeDisplayName(node))}}\n`);
    const log = readProxyLog(manager, node, { Selection, Access }, output);
    void output.add(log, ({ line }) => Buffer.concat([line.subarray(0, -'}\n'.length), end]));
  };
  for (const node of view.list('Node')) add(node);
  if (!Selection.Follow) output.close();
  const unwatch = manager.watch(({ changes }) => {
    for (const { kind, after } of changes) if (Selection.Follow && kind === 'Node' && after) add(after as Node);
  });
  await output.send().finally(unwatch);
}

function requireArchive(cluster: Cluster | undefined): void {
  if (archivesAccessLog(cluster)) return;
  throw new ShoalError(
    'failed-precondition',
    diskLabels.logArchive.read(cluster?.Spec?.Labels) === 'on'
      ? 'the access log is off. To turn it on, run "shoal swarm update --http-access-log on"'
      : 'the log archive is off, and --http-access-log only writes requests to the log of each daemon. To turn the archive on, run "shoal swarm update --log-archive on"',
  );
}

/** By ID, so that the next owner of a service name or hostname does not see the former one's visitors. */
function visibleRequests(view: View, { query, caller }: RequestContext): AccessLogSource {
  const service = query.get('service');
  if (service) return { IsAll: false, ServiceIDs: [resolveReference(view, 'Service', service).ID] };
  const IsAll = caller.stack === '';
  return { IsAll, ServiceIDs: IsAll ? [] : Array.from(view.list('Service'), ({ ID }) => ID) };
}

/** The counts of dropped lines concern every hostname. */
function hostPatterns(host: string | null): string[] {
  if (!host) return [];
  if (!/^(\*\.)?[\w.-]{1,253}$/.test(host))
    throw new ShoalError('invalid-argument', `${JSON.stringify(host)} is not a hostname, such as shop.example.com`);
  return [`(?i)"host":"${host.replaceAll('.', '\\.').replace('*', '[^."]+')}\\.?[:"]|"dropped":`];
}

/** When following, it resumes after a lost connection for as long as the node exists. Never throws. */
function readProxyLog(
  manager: ManagerBackend,
  proxy: Node,
  { Selection, Access }: { Selection: LogSelection; Access: AccessLogSource },
  output: LogResponse,
): LogBatches {
  const name = nodeDisplayName(proxy);
  const currentNode = () => manager.view.get('Node', proxy.ID);
  let hasWarned = false;
  return output.readResuming({
    async *read(selection) {
      const node = currentNode() ?? proxy;
      for await (const batch of readNodeLog(manager.nodes, node, { Selection: selection, Access }, output.signal)) {
        hasWarned = false;
        yield batch;
      }
    },
    onFailure(reason) {
      if (!Selection.Follow) output.recordFailure(name, reason);
      else if (!hasWarned) output.warn(`cannot read the access log of node ${name}, retrying: ${reason}`);
      hasWarned = true;
    },
    mayContinue: () => currentNode() !== undefined,
  });
}
