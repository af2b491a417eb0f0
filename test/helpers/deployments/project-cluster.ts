import assert from 'node:assert/strict';
import { join } from 'node:path';
import { createLogger } from 'winston';
import { createApiServer } from '../../../src/api/server.js';
import type { Daemon } from '../../../src/daemon/daemon.js';
import { compareOnHost } from '../../../src/features/project-files/installer/compare-files.js';
import { deployedMounts } from '../../../src/features/project-files/plan/known-paths.js';
import { serviceDefinition } from '../../../src/model/encoding/rpc.js';
import type { Checkout, CompareFilesRequest } from '../../../src/model/types.js';
import { unaryHandler } from '../../../src/security/grpc-calls.js';
import { cli } from '../cli.js';
import { Daemons, initRequest } from '../daemons.js';
import type { ProjectDirectory } from '../project-directory.js';

/** Daemons with simulated engines, to which projects are deployed. Their nodes compare files on this machine. */
export class ProjectCluster {
  readonly daemons = new Daemons();
  /** The directories whose clients run on a node. */
  readonly onNode = new Set<string>();
  daemon!: Daemon;
  host = '';
  #server: ReturnType<typeof createApiServer> | undefined;

  async start(): Promise<this> {
    this.daemons.raftOpened = ({ listener }) =>
      listener.addService(serviceDefinition('NodeProjects'), {
        Recognise: unaryHandler(async ({ Directory, Inode }: Checkout) => {
          const IsSameMachine = this.onNode.has(Directory);
          return { IsSameMachine, IsSameDirectory: IsSameMachine && Inode !== '' };
        }),
        Compare: unaryHandler(async ({ Source, Entries }: CompareFilesRequest) =>
          compareOnHost('', Source, JSON.parse(Entries)),
        ),
      });
    await this.use(await this.daemons.start(await this.daemons.options()));
    await this.daemon.init(initRequest());
    return this;
  }

  /** Sends further commands to this daemon. */
  async use(daemon: Daemon): Promise<void> {
    await this.#server?.close();
    const path = join(this.daemons.directoryOf(daemon), 'api.sock');
    this.#server = createApiServer(daemon, { log: createLogger({ silent: true }) });
    await this.#server.listen({ path });
    [this.daemon, this.host] = [daemon, `unix://${path}`];
  }

  async stop(): Promise<void> {
    await this.#server?.close();
    await this.daemons.close();
  }

  /** Resolves with the output. */
  async run(line: string, expectedCode = 0, env = {}): Promise<string> {
    const { code, out, err } = await cli(this, line.split(' '), {
      folder: '/',
      env: { PATH: process.env.PATH!, ...env },
    });
    assert.equal(code, expectedCode, err + out);
    return err + out;
  }

  deploy({ file }: ProjectDirectory, stack: string, expectedCode = 0, env = {}): Promise<string> {
    return this.run(
      `stack deploy -d --accept-new-reading --prune --resolve-image=never -c ${file} ${stack}`,
      expectedCode,
      env,
    );
  }

  /** By target. */
  sources(stack: string): Record<string, string> {
    const mounts = deployedMounts(this.daemon.manager()!.view, stack);
    return Object.fromEntries(mounts.map(({ Target, Source }) => [Target, Source.replace(/(?<=releases).*/, '')]));
  }

  /** The uploaded files of the stack as this manager has them, by their paths in containers. */
  async files(stack: string, daemon = this.daemon): Promise<Record<string, string>> {
    const { view, uploads } = daemon.manager()!;
    const files: Record<string, string> = {};
    for (const { Target, Upload } of deployedMounts(view, stack).filter((one) => one.Upload))
      for (const { path, chunks } of (await uploads!.store.decode(stack, Upload.split(':')[1]!)).entries)
        if (chunks)
          files[join(Target, path)] = (await uploads!.store.batches(stack, chunks).next()).value?.Blobs.join('') ?? '';
    return files;
  }
}

/** A Compose file with these mounts for each service. */
export const composeWith = (services: Record<string, string[]>) => ({
  'compose.yml': `services:\n${Object.entries(services)
    .map(
      ([key, volumes]) => `  ${key}: {image: web, network_mode: host, scale: 0, volumes: ${JSON.stringify(volumes)}}\n`,
    )
    .join('')}`,
});
