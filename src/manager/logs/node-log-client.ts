import type { ServiceError } from '@grpc/grpc-js';
import type { LogBatches } from '../../model/encoding/log-parser.js';
import { serviceClient } from '../../model/encoding/rpc.js';
import { ShoalError } from '../../model/errors.js';
import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { diskLabels } from '../../model/node/disk-labels.js';
import type { Cluster, LogBatch, LogRequestInit, Node } from '../../model/types.js';
import { errorFromGRPC } from '../../security/grpc-calls.js';
import type { NodeConnections } from '../runtime/node-connections.js';

const connectTimeout_ms = 5_000;
/** A search or a followed log may rightly be silent, so only pings show that a node is lost. */
const keepAlive = { 'grpc.keepalive_time_ms': 10_000, 'grpc.keepalive_timeout_ms': 10_000 };

export const archivesTaskLogs = (cluster: Cluster | undefined): boolean =>
  clusterSetting(diskLabels.logArchive, cluster) === 'on';

/** See proto/logs.proto. Throws the node's error, or `unavailable`. */
export async function* readNodeLog(
  nodes: Pick<NodeConnections, 'endpointOf'>,
  node: Node,
  request: LogRequestInit,
  signal: AbortSignal,
): LogBatches {
  signal.throwIfAborted();
  if (node.Status?.State === 'down') throw new ShoalError('unavailable', 'the node is down');
  const { address, credentials } = nodes.endpointOf(node);
  const client = serviceClient('NodeLogs', address, credentials, keepAlive);
  const call = client.Read(request).on('error', () => {}); // also after the loop has ended
  const close = () => {
    signal.removeEventListener('abort', close);
    call.cancel();
    client.close();
  };
  signal.addEventListener('abort', close);
  client.waitForReady(Date.now() + connectTimeout_ms, (error) => {
    if (error) call.destroy(new Error(`no connection within ${connectTimeout_ms / 1000} s`));
  });
  try {
    for await (const { Lines } of call as AsyncIterable<LogBatch>) {
      yield Lines.map(({ Stream, Timestamp, Details, Text, TaskID, Slot }) => ({
        stream: Stream,
        timestamp: Timestamp,
        details: Details,
        line: Text,
        taskID: TaskID,
        slot: Slot,
      }));
    }
  } catch (error) {
    throw errorFromGRPC(error as ServiceError, address, 'NodeLogs');
  } finally {
    close();
  }
}
