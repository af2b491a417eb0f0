import { randomBytes } from 'node:crypto';
import type { Logger } from 'winston';
import { defaultDiskReserve } from '../../../../model/node/disks.js';
import type { EngineAccess } from '../../../../worker/engine/engine-requests.js';
import { ProgramContainers } from '../../../../worker/helper-containers/program-containers.js';
import { ToolImages } from '../../../../worker/helper-containers/tool-images.js';
import { secretsDirectory } from '../dns-credentials.js';
import type { StartLego } from './run-lego.js';

const owner = 'acme';
const lego = { name: 'lego', program: 'acme-lego', otherImage: 'that has lego 4 with --acme-lego-image' } as const;

/** Runs lego on this machine's engine, in a container for each order. All of its files are in memory. */
export function legoContainers(engine: EngineAccess, log: Logger): StartLego {
  const images = new ToolImages(lego, engine, owner, log);
  let containers: ProgramContainers | undefined;
  return async (base) => {
    containers ??= new ProgramContainers(engine, owner, log, defaultDiskReserve);
    await containers.removeLeftovers();
    const { name: Image, command: Entrypoint } = await images.provide(base);
    const { channel } = await containers.start({
      name: `lego-${randomBytes(8).toString('hex')}`,
      program: lego.program,
      args: [],
      capabilities: [],
      mounts: [],
      overrides: {
        config: {
          Image,
          Entrypoint,
          Cmd: [],
          User: '65534:65534',
          WorkingDir: '/tmp',
          Healthcheck: { Test: ['NONE'] },
          NetworkDisabled: false,
        },
        hostConfig: {
          Init: false, // all processes must end with the program
          // It must reach the CA, the outbound proxy and the name servers just as the daemon does.
          NetworkMode: 'host',
          UsernsMode: 'host',
          Tmpfs: { '/tmp': 'uid=65534', [secretsDirectory]: 'uid=65534,exec' },
        },
      },
    });
    return channel;
  };
}
