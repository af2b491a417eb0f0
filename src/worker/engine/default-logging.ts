import type Docker from 'dockerode';
import type { LogConfig } from './container.js';
import { type EngineRequests, ignoreStatuses } from './engine-requests.js';

const timeout_ms = 120_000;

/** See `Engine.defaultLogConfig`. Engines show their log options nowhere but in a container, so this creates one, which is never started. */
export async function readDefaultLogConfig(
  docker: Pick<Docker, 'createContainer' | 'getContainer'>,
  requests: EngineRequests,
  name: string,
  Image: string,
): Promise<LogConfig> {
  const container = docker.getContainer(name);
  const remove = () =>
    requests
      .run('a removal', timeout_ms, (abortSignal) =>
        container.remove({ v: true, abortSignal } as Docker.ContainerRemoveOptions),
      )
      .catch(ignoreStatuses(404));
  await remove(); // a daemon that was killed may have left it
  try {
    return await requests.run('a create', timeout_ms, async (abortSignal) => {
      const HostConfig = { NetworkMode: 'none' };
      await docker.createContainer({ name, Image, Entrypoint: ['none'], HostConfig, abortSignal });
      const { Type = '', Config } = (await container.inspect({ abortSignal })).HostConfig?.LogConfig ?? {};
      return { Type, Config: Config ?? {} };
    });
  } finally {
    await remove();
  }
}
