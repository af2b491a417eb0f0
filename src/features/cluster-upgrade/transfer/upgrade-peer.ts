import { finished, type Readable } from 'node:stream';
import { type NodeEndpoint, serviceClient } from '../../../model/encoding/rpc.js';
import { codeOf, ShoalError } from '../../../model/errors.js';
import type { InstallPackageRequest, NodeInstallation, UpgradePackage } from '../../../model/types.js';
import { callOnce, errorFromGRPC } from '../../../security/grpc-calls.js';

const describe_ms_max = 10_000;
/** The node waits for systemd. */
const install_ms_max = 60_000;

/** A manager's calls to a node's `PackageReceiver`. They throw its errors, or `unavailable`. */
export class UpgradePeer {
  constructor(private readonly endpoint: NodeEndpoint) {}

  describe(): Promise<NodeInstallation> {
    const { address, credentials } = this.endpoint;
    const options = { credentials, timeout_ms: describe_ms_max };
    return callOnce('UpgradeTransfer', 'Describe', address, {}, options).catch(this.explain);
  }

  install(request: InstallPackageRequest): Promise<NodeInstallation> {
    const { address, credentials } = this.endpoint;
    const options = { credentials, timeout_ms: install_ms_max };
    return callOnce('UpgradeTransfer', 'Install', address, request, options).catch(this.explain);
  }

  /** Without a time limit, for slow links. If the node refuses, the rest of `data` is left unread. */
  send(Package: UpgradePackage, data: Readable): Promise<NodeInstallation> {
    const { address, credentials } = this.endpoint;
    const client = serviceClient('UpgradeTransfer', address, credentials, {
      'grpc.keepalive_time_ms': 10_000,
      'grpc.keepalive_timeout_ms': 20_000,
      'grpc.enable_retries': 0, // it would keep the messages
    });
    return new Promise<NodeInstallation>((resolve, reject) => {
      const forward = (Data: Buffer) => call.write({ Data }) || data.pause();
      const call = client.Receive((failure, node) => {
        data.off('data', forward).pause();
        if (failure) reject(errorFromGRPC(failure, address, 'UpgradeTransfer'));
        else resolve(node!);
      });
      call.write({ Package });
      call.on('drain', () => data.resume());
      data.on('data', forward);
      finished(data, (error) => (error ? call.cancel() : call.end()));
    })
      .catch(this.explain)
      .finally(() => client.close());
  }

  /** A daemon that is starting lacks the method too: it listens before it has all services. */
  private readonly explain = (error: unknown): never => {
    if (codeOf(error) !== 'unknown-method') throw error;
    throw new ShoalError('unavailable', 'its daemon is starting');
  };
}
