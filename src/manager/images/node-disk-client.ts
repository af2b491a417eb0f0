import type { NodeEndpoint } from '../../model/encoding/rpc.js';
import type { FinishedBuild, PruneRequest } from '../../model/types.js';
import { callOnce } from '../../security/grpc-calls.js';

/** Large volumes take minutes to measure, and many images to remove. */
const timeout_ms = 1_800_000;

/** See proto/disk-usage.proto. */
export function nodeDiskClient({ address, credentials }: NodeEndpoint) {
  const options = { credentials, timeout_ms };
  return {
    measure: () => callOnce('NodeDisk', 'Measure', address, {}, options),
    prune: (request: PruneRequest) => callOnce('NodeDisk', 'Prune', address, request, options),
    recordBuild: (build: FinishedBuild) => callOnce('NodeDisk', 'RecordBuild', address, build, options),
  };
}
