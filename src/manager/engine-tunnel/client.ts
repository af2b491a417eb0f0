import type { Duplex } from 'node:stream';
import { type NodeEndpoint, serviceClient } from '../../model/encoding/rpc.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { RelayRequest, RelayResponse } from '../../model/types.js';
import { callOnce } from '../../security/grpc-calls.js';
import type { Dialer } from '../../security/identity.js';
import { createTunnelStream } from './stream.js';

export interface EngineTunnelTarget {
  nodeID: string;
  /** host:port of the node's cluster port. */
  address: string;
}

/**
 * Opens a byte stream to the Docker Engine API of another node. Throws `unavailable` when the node cannot be reached within
 * `timeout_ms`; an engine that does not answer ends the stream with an error.
 */
export async function openEngineTunnel(
  dialer: Dialer,
  target: EngineTunnelTarget,
  timeout_ms: number,
): Promise<Duplex> {
  const client = serviceClient('Tunnel', target.address, dialer.credentials({ nodeID: target.nodeID }));
  try {
    await new Promise<void>((resolve, reject) => {
      client.waitForReady(Date.now() + timeout_ms, (error) => (error ? reject(error) : resolve()));
    });
  } catch (error) {
    client.close();
    const reason = messageOf(error);
    throw new ShoalError('unavailable', `node ${target.nodeID} at ${target.address} cannot be reached: ${reason}`, {
      cause: error,
    });
  }
  const call = client.Connect();
  const duplex = createTunnelStream(call, { halfClosed: () => call.end(), cut: () => call.cancel() });
  duplex.once('close', () => client.close());
  return duplex;
}

/** A node's first relay waits for the import of its image. */
const relayTimeout_ms = 300_000;

export function startPortRelay({ address, credentials }: NodeEndpoint, request: RelayRequest): Promise<RelayResponse> {
  return callOnce('PortRelay', 'Start', address, request, { credentials, timeout_ms: relayTimeout_ms });
}
