import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import type { Logger } from 'winston';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { defaultDiskReserve } from '../../../model/node/disks.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import { ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import { importHostFiles, programCommand } from '../../../worker/helper-containers/program-image.js';
import { programLimits } from '../protocol.js';
import { describeGitImage, type GitImage, gitImagePaths, gitImageUser } from './git-image.js';

const directory = '/work';
/** Describing it starts several programs, which would double the cost of a start. */
const imageAge_ms_max = 10 * 60_000;
const memory_bytes = programLimits.memory_MiB * 1024 ** 2;

/** Runs git-program.ts on this machine's engine, in a container that has no mount, and all of its files in memory. */
export class GitContainers {
  readonly #containers: ProgramContainers;
  readonly #queue = new SerialQueue();
  #image: (GitImage & { describedAt_ms: number; certificatesAt_ms: number }) | undefined;

  constructor(
    private readonly engine: EngineAccess,
    log: Logger,
  ) {
    this.#containers = new ProgramContainers(engine, 'git', log.child({ part: 'git' }), defaultDiskReserve);
  }

  async start(): Promise<Duplex> {
    const [node, ...script] = programCommand('git-runner');
    const { channel } = await this.#containers.start({
      name: `git-${randomBytes(8).toString('hex')}`,
      program: 'git-runner',
      args: [],
      variables: [
        'PATH=/usr/bin:/bin',
        `GIT_EXEC_PATH=${gitImagePaths.helpers}`,
        `GIT_SSL_CAINFO=${gitImagePaths.certificates}`,
      ],
      capabilities: [],
      mounts: [],
      overrides: {
        config: {
          Image: await this.#queue.run(() => this.#provideImage()),
          Cmd: [node, '--no-warnings', '--v8-pool-size=0', ...script, directory],
          User: `${gitImageUser}:${gitImageUser}`,
          NetworkDisabled: false,
        },
        hostConfig: {
          Init: false, // all processes must end with the program
          // As for a task or a build. On the host's network, the URL of a submodule would reach the node's loopback addresses.
          NetworkMode: 'bridge',
          Tmpfs: { [directory]: `size=${programLimits.checkout_MiB}m,nr_inodes=500000,uid=${gitImageUser}` },
          Memory: memory_bytes,
          MemorySwap: memory_bytes, // no swap, so that nothing decrypted reaches a disk
          PidsLimit: 256,
        },
      },
    });
    return channel;
  }

  async #provideImage(): Promise<string> {
    const [now_ms, certificatesAt_ms] = [performance.now(), certificatesChangedAt_ms()];
    const known = this.#image;
    const isCurrent =
      known && now_ms - known.describedAt_ms < imageAge_ms_max && known.certificatesAt_ms === certificatesAt_ms;
    const image = isCurrent ? known : { ...(await describeGitImage()), describedAt_ms: now_ms, certificatesAt_ms };
    this.#image = image;
    if (!(await this.engine.images.find(image.name)))
      await importHostFiles(this.engine, image.name, image.files, image.libraries);
    return image.name;
  }
}

/** An owner who has just added the authority of a server expects the next attempt to work. */
const certificatesChangedAt_ms = () => statSync(gitImagePaths.certificates, { throwIfNoEntry: false })?.ctimeMs ?? 0;
