import http from 'node:http';
import type { Duplex } from 'node:stream';
import { json } from 'node:stream/consumers';
import { ingressPortKeys } from '../../model/service/published-ports.js';
import type { View } from '../../store/view.js';
import { isRouted } from '../reconcile/routed-ports.js';
import type { NodeLoadSource } from './node-usage-client.js';

const timeout_ms = 4_000;

/**
 * Before Linux 6.18, nodes up to version 0.3.0 count only connections in the kernel, and do not say so. This adds `IsConnectionsOnly` to their reports, by the
 * kernel version that their engine states. Reading fails while that is unknown.
 */
export function withLegacyReports(
  source: NodeLoadSource,
  view: View,
  connectEngine: () => Promise<Duplex>,
): NodeLoadSource {
  let IsConnectionsOnly: boolean | undefined;
  return {
    async readLoad(request) {
      // Any open connection may carry requests.
      const OpenConnectionsOf = IsConnectionsOnly ? request.ServiceIDs : request.OpenConnectionsOf;
      const report = await source.readLoad({ ...request, OpenConnectionsOf });
      if (report.MarksConnectionsOnly || report.Tasks.length === 0) return report;
      IsConnectionsOnly ??= !countsRequests(await readKernelVersion(await connectEngine()));
      const isMarked = (serviceID: string) => IsConnectionsOnly === true && !bypassesKernelHttp(view, serviceID);
      return {
        ...report,
        Tasks: report.Tasks.map((task) => ({ ...task, IsConnectionsOnly: isMarked(task.ServiceID) })),
      };
    },
    close: () => source.close(),
  };
}

/** The service is published only by the HTTP proxy or over UDP, both of which those versions count on any kernel. */
function bypassesKernelHttp(view: View, serviceID: string): boolean {
  const service = view.get('Service', serviceID);
  if (service === undefined) return false;
  const ports = ingressPortKeys(service);
  if (ports.some((port) => port.startsWith('tcp/'))) return false;
  return ports.length > 0 || isRouted(view, service);
}

function countsRequests(kernelVersion: string): boolean {
  const [major = 0, minor = 0] = kernelVersion.split('.').map((part) => Number.parseInt(part, 10));
  return major > 6 || (major === 6 && minor >= 18);
}

async function readKernelVersion(engine: Duplex): Promise<string> {
  try {
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const signal = AbortSignal.timeout(timeout_ms);
      http.get({ createConnection: () => engine, path: '/version', signal }, resolve).on('error', reject);
    });
    const { KernelVersion } = (await json(response)) as { KernelVersion?: unknown };
    if (typeof KernelVersion !== 'string') throw new Error('the engine did not state its kernel version');
    return KernelVersion;
  } finally {
    engine.destroy();
  }
}
