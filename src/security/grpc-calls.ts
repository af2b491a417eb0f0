import * as grpc from '@grpc/grpc-js';
import { isConnected, noProxy, type RPCServices, type ServiceName, serviceDefinition } from '../model/encoding/rpc.js';
import { codeOf, type ErrorCode, errorCodes, messageOf, ShoalError } from '../model/errors.js';

const statuses: Partial<Record<ErrorCode, grpc.status>> = {
  'invalid-argument': grpc.status.INVALID_ARGUMENT,
  unauthorized: grpc.status.UNAUTHENTICATED,
  forbidden: grpc.status.PERMISSION_DENIED,
  'node-removed': grpc.status.PERMISSION_DENIED,
  'not-found': grpc.status.NOT_FOUND,
  'name-conflict': grpc.status.ALREADY_EXISTS,
  'failed-precondition': grpc.status.FAILED_PRECONDITION,
  'not-supported': grpc.status.UNIMPLEMENTED,
  overloaded: grpc.status.RESOURCE_EXHAUSTED,
  internal: grpc.status.INTERNAL,
};
const codeKey = 'shoal-code';

/** Converts a thrown error to a gRPC status. The metadata carries our error code, so that the caller throws the same ShoalError. */
export function grpcStatusOf(thrown: unknown): { code: grpc.status; details: string; metadata: grpc.Metadata } {
  const code = codeOf(thrown);
  const metadata = new grpc.Metadata();
  metadata.set(codeKey, code);
  return { code: statuses[code] ?? grpc.status.UNAVAILABLE, details: messageOf(thrown), metadata };
}

const codesByStatus: ReadonlyMap<grpc.status, ErrorCode> = new Map([
  [grpc.status.UNAVAILABLE, 'unavailable'],
  [grpc.status.DEADLINE_EXCEEDED, 'unavailable'],
  [grpc.status.CANCELLED, 'unavailable'],
  [grpc.status.UNAUTHENTICATED, 'unauthorized'],
  [grpc.status.PERMISSION_DENIED, 'forbidden'],
  [grpc.status.UNIMPLEMENTED, 'unknown-method'],
]);

/** Workers of all releases respond to these as to any service that they do not know. */
const managerServices: ReadonlySet<ServiceName> = new Set([
  'CertificateAuthority',
  'Dispatcher',
  'ImageDirectory',
  'ManagerPeers',
  'Membership',
  'Raft',
  'StateCopy',
]);

/** OpenSSL's errors about validity periods do not say whose clock or certificate is the cause. */
function clockAdvice(details: string): string {
  if (details.includes('certificate is not yet valid')) return '(the clock of this machine may be behind)';
  if (!details.includes('certificate has expired')) return '';
  return '(that node has not renewed it yet, or the clock of this machine is ahead)';
}

/** Converts a failed call to a ShoalError. */
export function errorFromGRPC(failure: Partial<grpc.ServiceError>, address: string, service: ServiceName): ShoalError {
  const [sent] = failure.metadata?.get(codeKey) ?? [];
  if (typeof sent === 'string' && Object.hasOwn(errorCodes, sent)) {
    return new ShoalError(sent as ErrorCode, failure.details ?? '', { cause: failure });
  }
  const byStatus = codesByStatus.get(failure.code ?? grpc.status.UNKNOWN) ?? 'internal';
  const code = byStatus === 'unknown-method' && managerServices.has(service) ? 'not-a-manager' : byStatus;
  const details = failure.details || failure.message || 'the call failed';
  return new ShoalError(code, `${address}: ${details}${clockAdvice(details)}`, { cause: failure });
}

/** Converts an async function to a unary gRPC handler. */
export function unaryHandler<Request, Response>(
  handle: (request: Request, call: grpc.ServerUnaryCall<Request, Response>) => Promise<Response>,
): grpc.handleUnaryCall<Request, Response> {
  return (call, answer) => {
    Promise.resolve()
      .then(() => handle(call.request, call))
      .then(
        (response) => answer(null, response),
        (error) => answer(grpcStatusOf(error)),
      );
  };
}

type Definition<N extends ServiceName> = RPCServices[N]['definition'];
type Method<N extends ServiceName> = Exclude<keyof Definition<N>, number> & string;
type RequestOf<D> = D extends { requestSerialize: (value: infer Request) => Buffer } ? Request : never;
type ResponseOf<D> = D extends { responseDeserialize: (bytes: Buffer) => infer Response } ? Response : never;

export interface CallOptions {
  credentials: grpc.ChannelCredentials;
  timeout_ms: number;
  /** Time limit for connecting, within `timeout_ms`. Dead hosts do not refuse connections, and another manager may be reachable. */
  connect_ms_max?: number;
}

const connect_ms_default = 3_000; // allows for one lost SYN and for busy machines

/** Makes a unary call over a new connection. Throws the ShoalError of the peer, or `unavailable` if it cannot be reached in time. */
export function callOnce<N extends ServiceName, M extends Method<N>>(
  service: N,
  method: M,
  address: string,
  request: RequestOf<Definition<N>[M]>,
  { credentials, ...limits }: CallOptions,
): Promise<ResponseOf<Definition<N>[M]>> {
  const client = new grpc.Client(address, credentials, noProxy);
  return callThrough(service, method, { client, address }, request, limits).finally(() => client.close());
}

/** The same through a client that the caller closes. */
export function callThrough<N extends ServiceName, M extends Method<N>>(
  service: N,
  method: M,
  { client, address }: { client: grpc.Client; address: string },
  request: RequestOf<Definition<N>[M]>,
  { timeout_ms, connect_ms_max = connect_ms_default }: Omit<CallOptions, 'credentials'>,
): Promise<ResponseOf<Definition<N>[M]>> {
  const { path, requestSerialize, responseDeserialize } = serviceDefinition(service)[method]!;
  const options = { deadline: Date.now() + timeout_ms };
  let connecting: NodeJS.Timeout | undefined;
  return new Promise<ResponseOf<Definition<N>[M]>>((resolve, reject) => {
    connecting = setTimeout(() => {
      if (isConnected(client)) return;
      reject(new ShoalError('unavailable', `${address}: no connection within ${connect_ms_max / 1000} s`));
    }, connect_ms_max);
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, (failure, response) => {
      if (failure) reject(errorFromGRPC(failure, address, service));
      else resolve(response as ResponseOf<Definition<N>[M]>);
    });
  }).finally(() => clearTimeout(connecting));
}
