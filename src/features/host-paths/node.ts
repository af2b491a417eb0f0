import { json } from 'node:stream/consumers';
import { ProgramContainers } from '../../worker/helper-containers/program-containers.js';
import type { StartNodeFeature } from '../../worker/tasks/node-feature.js';
import type { InspectedPath } from './lost-paths.js';
import { PathReporter } from './path-reporter.js';
import { watchUploadedFile } from './upload-watcher.js';

/** Looks from a container: the daemon's unit hides /home, and the daemon may itself run in a container. */
export const startPathReporter: StartNodeFeature = (node) => {
  const { nodeID, host } = node;
  if (host?.engineAccess === undefined) return new PathReporter(node, async () => []);
  const containers = new ProgramContainers(host.engineAccess, `paths-${nodeID}`, host.log, host.diskReserve);
  const inspect = async (paths: readonly string[]) => {
    const { channel, stop } = await containers.start({
      name: 'host-paths',
      program: 'host-paths',
      args: ['/host'],
      capabilities: ['DAC_OVERRIDE'],
      mounts: [{ Type: 'bind', Source: '/', Target: '/host', ReadOnly: true }],
      actsAsHost: true,
    });
    channel.write(`${JSON.stringify(paths)}\n`);
    return json(channel).finally(stop) as Promise<InspectedPath[]>;
  };
  return new PathReporter(node, inspect, watchUploadedFile);
};
