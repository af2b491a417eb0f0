import { readdir } from 'node:fs/promises';
import { serviceDefinition } from '../../model/encoding/rpc.js';
import type { Checkout, CompareFilesRequest, NodeProjectsHandlers } from '../../model/types.js';
import { hasOwnPlace, stacksDirectory } from '../../model/volume/project-mounts.js';
import { reservedPrefix } from '../../model/volume/upload-format.js';
import { unaryHandler } from '../../security/grpc-calls.js';
import type { StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { machineIdentity } from './checkout.js';
import { InstallerContainers } from './node/installer-containers.js';
import { TaskProjectFiles } from './node/task-files.js';

export const startProjectFiles: StartNodeFeature = (node) => {
  const { nodeID, host } = node;
  if (!host?.engineAccess) return undefined;
  const installer = new InstallerContainers(nodeID, host);
  const handlers: NodeProjectsHandlers = {
    Recognise: unaryHandler(async ({ Machine, Directory: path, Inode }: Checkout) => {
      const IsSameMachine = Machine !== '' && Machine === machineIdentity();
      return {
        IsSameMachine,
        IsSameDirectory: IsSameMachine && Inode !== '' && Inode === (await installer.run('identify', { path })),
      };
    }),
    Compare: unaryHandler(({ Source, Entries }: CompareFilesRequest) =>
      installer.run('compare', { path: Source, entries: JSON.parse(Entries) }),
    ),
  };
  host.clusterPort.addService(serviceDefinition('NodeProjects'), handlers);
  const files = new TaskProjectFiles(node, host.engineAccess, installer);
  void sweepLeftovers(files);
  return files;
};

/** Stacks may have been removed while the daemon was stopped. */
async function sweepLeftovers(files: TaskProjectFiles): Promise<void> {
  const list = (path: string) => readdir(path).catch((): string[] => []);
  for (const stack of (await list(stacksDirectory)).filter(hasOwnPlace))
    if ((await list(`${stacksDirectory}/${stack}/releases`)).some((name) => name.startsWith(reservedPrefix)))
      files.sweepLater(stack);
}
