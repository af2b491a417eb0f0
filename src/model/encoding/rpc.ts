import * as grpc from '@grpc/grpc-js';
import type protobuf from 'protobufjs';
import type * as model from '../generated/index.js';
import { protobufRoot } from './codec.js';
import { decodeMessage } from './protobuf-decoder.js';
import { encodeMessage } from './protobuf-encoder.js';

/** The RPC services of proto/*.proto: client, handlers and methods by the service's name. */
export interface RPCServices {
  Raft: {
    client: model.RaftClient;
    handlers: model.RaftHandlers;
    definition: model.RaftDefinition;
  };
  Dispatcher: {
    client: model.DispatcherClient;
    handlers: model.DispatcherHandlers;
    definition: model.DispatcherDefinition;
  };
  Doctor: {
    client: model.DoctorClient;
    handlers: model.DoctorHandlers;
    definition: model.DoctorDefinition;
  };
  ManagerPeers: {
    client: model.ManagerPeersClient;
    handlers: model.ManagerPeersHandlers;
    definition: model.ManagerPeersDefinition;
  };
  CertificateAuthority: {
    client: model.CertificateAuthorityClient;
    handlers: model.CertificateAuthorityHandlers;
    definition: model.CertificateAuthorityDefinition;
  };
  Membership: {
    client: model.MembershipClient;
    handlers: model.MembershipHandlers;
    definition: model.MembershipDefinition;
  };
  ManagerDiscovery: {
    client: model.ManagerDiscoveryClient;
    handlers: model.ManagerDiscoveryHandlers;
    definition: model.ManagerDiscoveryDefinition;
  };
  ImageDirectory: {
    client: model.ImageDirectoryClient;
    handlers: model.ImageDirectoryHandlers;
    definition: model.ImageDirectoryDefinition;
  };
  ImageSource: {
    client: model.ImageSourceClient;
    handlers: model.ImageSourceHandlers;
    definition: model.ImageSourceDefinition;
  };
  NodeDisk: { client: model.NodeDiskClient; handlers: model.NodeDiskHandlers; definition: model.NodeDiskDefinition };
  NodeLogs: { client: model.NodeLogsClient; handlers: model.NodeLogsHandlers; definition: model.NodeLogsDefinition };
  NodeProjects: {
    client: model.NodeProjectsClient;
    handlers: model.NodeProjectsHandlers;
    definition: model.NodeProjectsDefinition;
  };
  Uploads: { client: model.UploadsClient; handlers: model.UploadsHandlers; definition: model.UploadsDefinition };
  NodeUsage: {
    client: model.NodeUsageClient;
    handlers: model.NodeUsageHandlers;
    definition: model.NodeUsageDefinition;
  };
  PeerTasks: {
    client: model.PeerTasksClient;
    handlers: model.PeerTasksHandlers;
    definition: model.PeerTasksDefinition;
  };
  PortRelay: {
    client: model.PortRelayClient;
    handlers: model.PortRelayHandlers;
    definition: model.PortRelayDefinition;
  };
  StateCopy: {
    client: model.StateCopyClient;
    handlers: model.StateCopyHandlers;
    definition: model.StateCopyDefinition;
  };
  Tunnel: {
    client: model.TunnelClient;
    handlers: model.TunnelHandlers;
    definition: model.TunnelDefinition;
  };
  UpgradeTransfer: {
    client: model.UpgradeTransferClient;
    handlers: model.UpgradeTransferHandlers;
    definition: model.UpgradeTransferDefinition;
  };
  VolumeTransfer: {
    client: model.VolumeTransferClient;
    handlers: model.VolumeTransferHandlers;
    definition: model.VolumeTransferDefinition;
  };
}
export type ServiceName = keyof RPCServices;

function methodDefinition(service: protobuf.Service, method: protobuf.Method): grpc.MethodDefinition<object, object> {
  method.resolve();
  const codecOf = (type: protobuf.Type | null) => ({
    serialize: (value: object) => cachedEncoding(value, () => encodeMessage(type!, value)),
    deserialize: (bytes: Buffer) => decodeMessage(type!, bytes),
  });
  const request = codecOf(method.resolvedRequestType);
  const response = codecOf(method.resolvedResponseType);
  return {
    path: `/${service.fullName.slice(1)}/${method.name}`,
    requestStream: method.requestStream === true,
    responseStream: method.responseStream === true,
    requestSerialize: request.serialize,
    requestDeserialize: request.deserialize,
    responseSerialize: response.serialize,
    responseDeserialize: response.deserialize,
  };
}

/** Encodings of the messages that were passed to `encodeOnce`; undefined until the first was sent. */
const encodings = new WeakMap<object, Buffer | undefined>();

/** Marks a message that is sent to many nodes, so that it is encoded only once. It must not change from now on. */
export function encodeOnce<Message extends object>(message: Message): Message {
  encodings.set(message, undefined);
  return message;
}

function cachedEncoding(message: object, encode: () => Buffer): Buffer {
  if (!encodings.has(message)) return encode();
  const bytes = encodings.get(message) ?? encode();
  encodings.set(message, bytes);
  return bytes;
}

const definitions = new Map<ServiceName, grpc.ServiceDefinition>();

/** The definition for `grpc.Server.addService`. Received messages are complete: every default filled in, absent sub-messages null; of a `oneof` only the case that was sent is there. */
export function serviceDefinition(name: ServiceName): grpc.ServiceDefinition {
  let definition = definitions.get(name);
  if (definition === undefined) {
    const service = protobufRoot().lookupService(`shoal.${name}`);
    definition = Object.fromEntries(
      service.methodsArray.map((method) => [method.name, methodDefinition(service, method)]),
    );
    definitions.set(name, definition);
  }
  return definition;
}

const constructors = new Map<ServiceName, grpc.ServiceClientConstructor>();

// As the listener's limit: room for a Raft batch, or for all assignments of a node with secrets and configs. The default of gRPC is 4 MiB.
const message_bytes_max = 64 * 1024 * 1024;

/**
 * gRPC would connect to other nodes through the proxy that `http_proxy` names, which is for the web.
 */
export const noProxy: grpc.ChannelOptions = { 'grpc.enable_http_proxy': 0 };

export const isConnected = (client: grpc.Client): boolean =>
  client.getChannel().getConnectivityState(false) === grpc.connectivityState.READY;

/** How one node is called: its cluster port, and credentials that accept only it. */
export interface NodeEndpoint {
  address: string;
  credentials: grpc.ChannelCredentials;
}

/** A client of a service at `address` (host:port). The caller closes it. */
export function serviceClient<N extends ServiceName>(
  name: N,
  address: string,
  credentials: grpc.ChannelCredentials,
  options: grpc.ClientOptions = {},
): RPCServices[N]['client'] {
  const Constructor = constructors.getOrInsertComputed(name, () =>
    grpc.makeClientConstructor(serviceDefinition(name), name),
  );
  const limits = { 'grpc.max_receive_message_length': message_bytes_max };
  return new Constructor(address, credentials, {
    ...noProxy,
    ...limits,
    'grpc.enable_channelz': 0, // statistics of every message, which nothing reads
    ...options,
  }) as unknown as RPCServices[N]['client'];
}
