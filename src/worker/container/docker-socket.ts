import { dockerSocketLabel, isDockerSocketPath } from '../../model/service/container-options/docker-socket.js';
import type { Mount, Task } from '../../model/types.js';

/** The paths of the node's sockets. */
export interface NodeSockets {
  /** Undefined: the daemon serves its API over TCP only. */
  api: string | undefined;
  /** Changes when Docker's socket is given to the daemon, or taken back. */
  engine(): string;
  /** IDs of containers that have mounted a former socket of the daemon, at which nobody listens. */
  lostBy?: ReadonlySet<string>;
}

/** The mounts of a task's container, in which Docker's socket leads to the cluster, or to the node's engine if the service asks for that. */
export function redirectDockerSocket(task: Task, mounts: readonly Mount[], sockets: NodeSockets | undefined): Mount[] {
  return mounts.map((mount) => {
    if (sockets === undefined || mount.Type !== 'bind' || !isDockerSocketPath(mount.Source)) return mount;
    // A stored task may have the label without the option, and adding that would replace the task.
    const choice = task.Spec?.ContainerSpec?.OptionLabels[dockerSocketLabel] ?? task.ServiceLabels[dockerSocketLabel];
    return { ...mount, Source: (choice === 'engine' ? undefined : sockets.api) ?? sockets.engine() };
  });
}
