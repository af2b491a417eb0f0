import type { Socket } from 'node:net';
import type { PeerCertificate, SecureContext, TLSSocket } from 'node:tls';
import * as grpc from '@grpc/grpc-js';

type Connector = ReturnType<grpc.ChannelCredentials['_createSecureConnector']>;
type ConnectorArguments = Parameters<grpc.ChannelCredentials['_createSecureConnector']>;

export interface PeerVerification {
  /** Returns the TLS context for a new connection. */
  context: () => SecureContext;
  /** Why the peer must be rejected; undefined if it is accepted. Asked only about a certificate whose chain was verified. */
  rejectionReason: (certificate: PeerCertificate) => Error | undefined;
  /**
   * Replaces OpenSSL's verdict, which is that the chain must be valid now and end at the context's roots. Called after the handshake and before
   * anything is sent; throws if the peer must be rejected.
   */
  verifyChain?: (socket: TLSSocket) => void;
}

/** As gRPC's specification of connection back-off asks, and grpc-js does not implement. */
const handshake_ms_default = 20_000;

/**
 * Ends the connection unless the peer completes TLS and begins HTTP/2 in time. If a host loses power after it has acknowledged our part of the
 * handshake, TCP has nothing to retransmit, and the channel would wait forever.
 */
function limitHandshake(socket: Socket, limit_ms: number, hasResponded: () => boolean): void {
  const timer = setTimeout(() => {
    if (!hasResponded()) socket.destroy(new Error(`no handshake within ${limit_ms / 1000} s`));
  }, limit_ms).unref();
  socket.once('close', () => clearTimeout(timer));
}

/**
 * Channel credentials that use the current certificate for each new connection. They are never equal: otherwise grpc-js would share
 * connections between clients with different roles or expectations.
 */
export class ReloadingCredentials extends grpc.ChannelCredentials {
  readonly #verification: PeerVerification;
  readonly #handshake_ms_max: number;

  constructor(trust: PeerVerification, handshake_ms_max = handshake_ms_default) {
    super();
    this.#verification = trust;
    this.#handshake_ms_max = handshake_ms_max;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: grpc.ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(...[target, options, callCredentials]: ConnectorArguments): Connector {
    const { context, rejectionReason, verifyChain } = this.#verification;
    // Peers are identified by their certificate instead of their address, but TLS requires a name.
    const named = { ...options, 'grpc.ssl_target_name_override': 'swarm-node' };
    return {
      connect: async (socket) => {
        let secured: TLSSocket | undefined;
        limitHandshake(socket, this.#handshake_ms_max, () => secured !== undefined && secured.bytesRead > 0);
        const connected = await grpc.ChannelCredentials.createFromSecureContext(context(), {
          // Node does not call this after an error in the chain, and ignores its result without `rejectUnauthorized`.
          checkServerIdentity: (_host, certificate) => (verifyChain ? undefined : rejectionReason(certificate)),
          rejectUnauthorized: verifyChain === undefined,
        })
          ._createSecureConnector(target, named, callCredentials)
          .connect(socket);
        secured = connected.socket as TLSSocket;
        if (verifyChain === undefined) return connected;
        try {
          verifyChain(secured);
          const rejection = rejectionReason(secured.getPeerCertificate());
          if (rejection !== undefined) throw rejection;
        } catch (error) {
          secured.destroy();
          throw error;
        }
        return connected;
      },
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => callCredentials ?? grpc.CallCredentials.createEmpty(),
      destroy: () => {},
    };
  }
}
