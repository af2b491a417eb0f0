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

/**
 * Channel credentials that use the current certificate for each new connection. They are never equal: otherwise grpc-js would share
 * connections between clients with different roles or expectations.
 */
export class ReloadingCredentials extends grpc.ChannelCredentials {
  readonly #verification: PeerVerification;

  constructor(trust: PeerVerification) {
    super();
    this.#verification = trust;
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
        const connected = await grpc.ChannelCredentials.createFromSecureContext(context(), {
          // Node does not call this after an error in the chain, and ignores its result without `rejectUnauthorized`.
          checkServerIdentity: (_host, certificate) => (verifyChain ? undefined : rejectionReason(certificate)),
          rejectUnauthorized: verifyChain === undefined,
        })
          ._createSecureConnector(target, named, callCredentials)
          .connect(socket);
        if (verifyChain === undefined) return connected;
        const secured = connected.socket as TLSSocket;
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
