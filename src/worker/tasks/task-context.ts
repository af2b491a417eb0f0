import type { Limiter } from '../../model/async/limiter.js';
import type { Runtime } from '../../model/runtime.js';
import type { NodeDescription, TaskStatus } from '../../model/types.js';
import type { NodeSockets } from '../container/docker-socket.js';
import type { LogRotation } from '../container/log-rotation.js';
import type { NodeReachability } from '../container/ports.js';
import type { ContainerSummary } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import type { NodeNetworks } from '../networks/node-networks.js';
import type { PortObservation } from '../readiness/port-observation.js';
import type { FileAccess, TaskFiles } from '../secrets/task-files.js';
import type { NodeVolumes } from '../volumes/node-volumes.js';
import type { CleanupFailures } from './cleanup-failures.js';
import type { ContainerDisposal } from './container-disposal.js';
import type { ImagePulls } from './image-pulls.js';
import type { NodeFeature } from './node-feature.js';
import type { NodePorts } from './node-ports.js';

/** What all task controllers of a node share. */
export interface TaskContext extends Runtime {
  engine: Engine;
  node: { id: string; sockets?: NodeSockets | undefined; descriptorLimit?: number | undefined } & NodeReachability;
  /** The node as its engine describes it. */
  description(): NodeDescription;
  /** How containers may access files of the node. */
  fileAccess(): FileAccess;
  /** See EngineInfo. */
  filtersByNftables(): boolean;
  /** Limits concurrent creates, starts and removals, so that the engine is busy but not overloaded. */
  changeLimiter: Limiter;
  /** Limits concurrent inspects. */
  inspectLimiter: Limiter;
  images: ImagePulls;
  logRotation: LogRotation;
  files: TaskFiles;
  networks: NodeNetworks;
  volumes?: Pick<NodeVolumes, 'require' | 'awaitReport'> | undefined;
  features: readonly NodeFeature[];
  ports: NodePorts;
  observation: PortObservation;
  cleanupFailures: CleanupFailures;
  disposal: ContainerDisposal;
  /** `isAwaited`: see StatusReportBatcher.add. */
  reportStatus(taskID: string, status: TaskStatus, isAwaited?: boolean): void;
  /** Whether another task has the container and has not ended. */
  isHeldByAnother(containerID: string, taskID: string): boolean;
  /** If another task has used the container or is to, returns true and has it removed after the last of them. */
  leaveToOthers(container: ContainerSummary, taskID: string): boolean;
  /** Called when a task that is no longer assigned has been cleaned up. */
  onReleased(taskID: string): void;
}
