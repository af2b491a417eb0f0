import { Duplex } from 'node:stream';
import type { ServerDuplexStream, UntypedServiceImplementation } from '@grpc/grpc-js';
import type { Client } from '../../../../cli/base/client/client.js';
import { decode, encode, type MessageName } from '../../../../model/encoding/codec.js';
import type { BuildSecretRequest, RegistryLoginRequest } from '../../../../model/types.js';
import { type BuildContext, fileWith } from './build-context.js';
import { type ContextFiles, sendFiles } from './send-files.js';

export interface BuildSessionOptions {
  /** The login of a registry, by its host. */
  login: (host: string) => Promise<{ username: string; password: string } | undefined>;
  /** The content of a secret, by its ID in the Dockerfile. */
  secret: (id: string) => Promise<Uint8Array | undefined>;
  /** Absent if the engine fetches it. */
  context: BuildContext | undefined;
  /** Builds with the same key share the engine's copy of the context, so only changed files are sent. */
  contextKey: string;
}

/** The name under which a session offers the Dockerfile. */
export const sessionDockerfile = 'Dockerfile';

/** Methods that BuildKit calls, with the types of their messages here. */
const methods = {
  login: ['/moby.filesync.v1.Auth/Credentials', 'RegistryLoginRequest', 'RegistryLogin'],
  secret: ['/moby.buildkit.secrets.v1.Secrets/GetSecret', 'BuildSecretRequest', 'BuildSecret'],
  files: ['/moby.filesync.v1.FileSync/DiffCopy', 'BuildFilePacket', 'BuildFilePacket'],
  health: ['/grpc.health.v1.Health/Check', 'HealthRequest', 'HealthStatus'],
} as const satisfies Record<string, readonly [path: string, request: MessageName, response: MessageName]>;

const serving = 1;

/**
 * Opens the connection over which BuildKit asks its client for files, logins and secrets. Without one it pulls no image, not even a public one. Returns the ID
 * to name in the build.
 */
export async function openBuildSession(
  client: Client,
  { login, secret, context, contextKey }: BuildSessionOptions,
): Promise<{ id: string; close(): void }> {
  const [{ default: grpc }, { randomUUID }] = await Promise.all([import('@grpc/grpc-js'), import('node:crypto')]);
  const id = randomUUID();
  const socket = await client.upgrade('/session', 'h2c', {
    'X-Docker-Expose-Session-Uuid': id,
    'X-Docker-Expose-Session-Name': 'shoal',
    'X-Docker-Expose-Session-Sharedkey': contextKey,
    'X-Docker-Expose-Session-Grpc-Method': Object.values(methods).map(([path]) => path),
  });
  const definition = Object.fromEntries(
    Object.entries(methods).map(([name, [path, request, response]]) => [
      name,
      {
        path,
        requestStream: name === 'files',
        responseStream: name === 'files',
        requestSerialize: (value: object) => Buffer.from(encode(request, value)),
        requestDeserialize: (bytes: Buffer) => decode(request, bytes),
        responseSerialize: (value: object) => Buffer.from(encode(response, value)),
        responseDeserialize: (bytes: Buffer) => decode(response, bytes),
      },
    ]),
  );
  const answer =
    <Request>(handle: (request: Request) => Promise<object>) =>
    (call: { request: Request }, respond: (error: object | null, response?: object) => void) => {
      handle(call.request).then(
        (response) => respond(null, response),
        (error: Error) => respond({ code: grpc.status.NOT_FOUND, details: error.message }),
      );
    };
  const handlers: UntypedServiceImplementation = {
    files: (call: ServerDuplexStream<object, object>) =>
      sendFiles(call, context ? filesOf(context, (key) => call.metadata.get(key).join()) : []),
    health: answer(async () => ({ Status: serving })),
    login: answer(async ({ Host }: RegistryLoginRequest) => {
      const found = await login(Host);
      return found === undefined ? {} : { Username: found.username, Secret: found.password };
    }),
    secret: answer(async ({ ID }: BuildSecretRequest) => {
      const Data = await secret(ID);
      if (Data === undefined) throw new Error(`secret ${ID} is not among build.secrets`);
      return { Data };
    }),
  };
  const server = new grpc.Server();
  server.addService(definition, handlers);
  // Node.js refuses HTTP/2 on a TLS socket that has not negotiated it, so the server gets only the socket's bytes.
  const bytes = Duplex.from({ readable: socket, writable: socket } as never); // its types lack this form
  server.createConnectionInjector(grpc.ServerCredentials.createInsecure()).injectConnection(bytes);
  return {
    id,
    close() {
      server.forceShutdown();
      socket.destroy();
    },
  };
}

/** BuildKit asks three times: for the Dockerfile, for .dockerignore, and for the context. */
function filesOf({ dockerfile, names, files }: BuildContext, header: (name: string) => string): ContextFiles {
  if (header('dir-name') === 'dockerfile') return [fileWith(sessionDockerfile, dockerfile.content)];
  return files(header('followpaths') === '.dockerignore' ? names.filter((name) => name === '.dockerignore') : names);
}
