import { type Stats, unwatchFile, watchFile } from 'node:fs';
import { json } from 'node:stream/consumers';
import { ProgramContainers } from '../../worker/helper-containers/program-containers.js';
import type { StartNodeFeature } from '../../worker/tasks/node-feature.js';
import type { InspectedPath } from './lost-paths.js';
import { PathReporter } from './path-reporter.js';

/** Its installation, a new version, and the application's first write. Each report starts a container. */
const reportedChanges_max = 3;
const poll_ms = 1_000;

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

/** Returns the function that ends the watch. */
function watchUploadedFile(path: string, onChange: () => void): () => void {
  let changes = 0;
  const end = () => unwatchFile(path, listener);
  const listener = (now: Stats, before: Stats) => {
    if (now.mtimeMs === before.mtimeMs) return;
    onChange();
    if (++changes === reportedChanges_max) end();
  };
  watchFile(path, { interval: poll_ms, persistent: false }, listener);
  return end;
}
