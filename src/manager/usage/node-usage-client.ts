import type { CallOptions, requestCallback } from '@grpc/grpc-js';
import { type NodeEndpoint, serviceClient } from '../../model/encoding/rpc.js';
import type { LoadReport, LoadRequest, NodeUsageReport, NodeUsageRequestInit } from '../../model/types.js';
import { errorFromGRPC } from '../../security/grpc-calls.js';

/** Reads again and again how busy a node is, over one connection. */
export interface NodeUsageSource {
  /** Throws `unavailable` when the node cannot be reached. */
  read(request: NodeUsageRequestInit): Promise<NodeUsageReport>;
  close(): void;
}

/** The same for the load of services. */
export interface NodeLoadSource {
  readLoad(request: LoadRequest): Promise<LoadReport>;
  close(): void;
}

const timeout_ms = 4_000;

export function openNodeUsage({ address, credentials }: NodeEndpoint): NodeUsageSource & NodeLoadSource {
  const client = serviceClient('NodeUsage', address, credentials);
  const call = <Report>(start: (options: CallOptions, done: requestCallback<Report>) => void) =>
    new Promise<Report>((resolve, reject) => {
      start({ deadline: Date.now() + timeout_ms }, (failure, report) => {
        if (failure || report === undefined) reject(errorFromGRPC(failure ?? {}, address, 'NodeUsage'));
        else resolve(report);
      });
    });
  return {
    read: (request) => call((options, done) => client.Read(request, options, done)),
    readLoad: (request) => call((options, done) => client.ReadLoad(request, options, done)),
    close: () => client.close(),
  };
}
