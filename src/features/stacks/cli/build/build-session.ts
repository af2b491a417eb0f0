import { randomUUID } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Client } from '../../../../cli/base/client/client.js';
import type { BuildBytes } from '../../../../model/types.js';
import { type ContextFile, fileWith } from './build-context.js';
import { grpcMethod, serveGrpc, unaryMethod } from './grpc-server.js';
import { defaultDockerfile } from './plan-builds.js';
import { sendFiles } from './send-files.js';

export interface BuildSessionOptions {
  /** The credentials for a registry, by its host. */
  login(host: string): Promise<{ username: string; password: string } | undefined>;
  /** The content of a secret, by its ID in the Dockerfile. Throws if there is none. */
  secret(id: string): Promise<Uint8Array>;
  /** A connection to an SSH agent, by its ID in the Dockerfile. Throws if there is none. */
  agent(id: string): Promise<Duplex>;
  /** The files that the build reads at these paths; without any, all. */
  files(paths: readonly string[]): Promise<readonly ContextFile[]>;
  dockerfile: string;
  contextKey: string;
}

const serving = 1;

/** The connection over which BuildKit asks its client for files, credentials and secrets. Without one it pulls no image, not even a public one. */
export class BuildSession {
  /** A build may name it before it is open. */
  readonly id = randomUUID();
  #close: (() => void) | undefined;

  constructor(private readonly options: BuildSessionOptions) {}

  async open(client: Client): Promise<void> {
    const methods = methodsOf(this.options);
    const socket = await client.upgrade('/session', 'h2c', {
      'X-Docker-Expose-Session-Uuid': this.id,
      'X-Docker-Expose-Session-Name': 'shoal',
      'X-Docker-Expose-Session-Sharedkey': this.options.contextKey,
      'X-Docker-Expose-Session-Grpc-Method': Object.keys(methods),
    });
    this.#close = serveGrpc(socket, methods);
  }

  close(): void {
    this.#close?.();
  }
}

function methodsOf({ login, secret, agent, files, dockerfile }: BuildSessionOptions) {
  return {
    '/grpc.health.v1.Health/Check': unaryMethod('HealthRequest', 'HealthStatus', async () => ({ Status: serving })),
    '/moby.filesync.v1.FileSync/DiffCopy': grpcMethod('BuildFilePacket', 'BuildFilePacket', (requests, header) => {
      const isDockerfile = header('dir-name').includes('dockerfile');
      const list = async () => (isDockerfile ? [fileWith(defaultDockerfile, dockerfile)] : files(pathsIn(header)));
      return sendFiles(list, requests);
    }),
    '/moby.filesync.v1.Auth/Credentials': unaryMethod('RegistryLoginRequest', 'RegistryLogin', async ({ Host }) => {
      const found = await login(Host);
      return { Username: found?.username, Secret: found?.password };
    }),
    '/moby.buildkit.secrets.v1.Secrets/GetSecret': unaryMethod('BuildSecretRequest', 'BuildBytes', async ({ ID }) => ({
      Data: await secret(ID),
    })),
    '/moby.sshforward.v1.SSH/CheckAgent': unaryMethod('BuildSecretRequest', 'BuildBytes', async ({ ID }) => {
      (await agent(ID || 'default')).destroy();
      return {};
    }),
    '/moby.sshforward.v1.SSH/ForwardAgent': grpcMethod('BuildBytes', 'BuildBytes', async function* (requests, header) {
      const socket = await agent(header('buildkit.ssh.id')[0] || 'default');
      pipeline(bytesOf(requests), socket).catch(() => {});
      for await (const Data of socket) yield [{ Data }];
    }),
  };
}

async function* bytesOf(batches: AsyncIterable<BuildBytes[]>): AsyncIterable<Uint8Array> {
  for await (const batch of batches) yield* batch.map(({ Data }) => Data);
}

/** Versions of BuildKit differ in how they write what is not ASCII, so a build with such a path gets all files. */
function pathsIn(header: (name: string) => string[]): string[] {
  const paths = header('followpaths');
  return header('followpaths-encoded').length > 0 || paths.some((path) => /[^ -~]/.test(path)) ? [] : paths;
}
