import * as grpc from '@grpc/grpc-js';
import type { Clock } from '../../model/async/clock.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { describePeriod } from '../certificates/validity.js';
import type { Credentials } from '../credentials.js';
import { grpcStatusOf } from '../grpc-calls.js';
import type { Identity, IdentityOf } from '../identity.js';
import type { PeerConnection, PeerConnections } from './peer-connections.js';
import { isForManagers, mayCall, renewalMethod } from './permissions.js';
import type { RateLimitedLog } from './rate-limited-log.js';

const closeDelay_ms = 100; // lets the error reach the caller

/** Authorizes each call when it begins: by the caller's role, and by whether the node has been removed or demoted. */
export class CallAuthorization {
  readonly #callers = new WeakMap<grpc.Metadata, Identity>();

  constructor(
    private readonly connections: PeerConnections,
    private readonly credentials: Credentials,
    private readonly warnings: RateLimitedLog,
    private readonly clock: Clock,
  ) {}

  /** Interceptor for gRPC servers. */
  readonly intercept: grpc.ServerInterceptor = (method, call) => this.#wrapCall(method.path, call);

  readonly identityOf: IdentityOf = (call) => {
    const identity = this.#callers.get(call.metadata);
    if (identity === undefined) throw new ShoalError('unauthorized', 'the caller has no certificate');
    return identity;
  };

  #wrapCall(path: string, call: grpc.ServerInterceptingCallInterface): grpc.ServerInterceptingCall {
    let ended = () => {};
    return new grpc.ServerInterceptingCall(call, {
      sendStatus: (status, next) => {
        ended();
        next(status);
      },
      start: (next) =>
        next({
          onCancel: () => ended(),
          onReceiveMetadata: (metadata, proceed) => {
            try {
              const { managerCalls } = this.#authorize(path, call, metadata);
              if (isForManagers(path)) managerCalls.add(call);
              ended = () => managerCalls.delete(call);
            } catch (error) {
              // Temporary: the node is renewing its certificate, and the authority logs the outcome.
              const isPassing = codeOf(error) === 'unavailable';
              if (!isPassing)
                this.warnings.warn('call refused', { from: call.getPeer(), path, reason: messageOf(error) });
              call.sendStatus(grpcStatusOf(error));
              return;
            }
            proceed(metadata);
          },
        }),
    });
  }

  #authorize(path: string, call: grpc.ServerInterceptingCallInterface, metadata: grpc.Metadata): PeerConnection {
    const connection = this.connections.of(call.getConnectionInfo());
    if (connection === undefined) throw new ShoalError('unauthorized', 'the connection was closed');
    const { identity } = connection;
    if (!mayCall(identity?.role ?? 'anonymous', path)) {
      throw new ShoalError(
        'forbidden',
        `${path} is not allowed for ${identity === undefined ? 'callers without a certificate' : `a ${identity.role}`}`,
      );
    }
    if (identity === undefined) return connection;
    const { authorizer } = this.credentials;
    const removal = authorizer.removalReason(identity);
    if (removal !== undefined) throw new ShoalError('node-removed', removal);
    this.#checkValidity(path, connection, identity);
    const demotion = isForManagers(path) ? authorizer.demotionReason(identity) : undefined;
    if (demotion !== undefined) throw new ShoalError('forbidden', demotion);
    this.#callers.set(metadata, identity);
    return connection;
  }

  /** Throws `unavailable`, because it is temporary: the node renews its certificate, or already has a new one and calls again. */
  #checkValidity(path: string, connection: PeerConnection, { nodeID, outsideValidity }: Identity): void {
    if (outsideValidity === undefined ? !this.connections.hasExpired(connection) : path === renewalMethod) return;
    // Otherwise the caller would reuse the connection. A new one uses its current certificate.
    this.clock.after(closeDelay_ms, () => connection.socket.destroy());
    const period = outsideValidity === undefined ? 'has expired' : describePeriod(outsideValidity, this.clock.now());
    throw new ShoalError('unavailable', `the certificate of node ${nodeID} ${period}: it must be renewed first`);
  }
}
