import type { Clock } from '../../../model/async/clock.js';
import type { VolumeOrder, VolumeWork, VolumeWorkStatus } from '../../../model/types.js';
import type { EngineVolumes } from '../../../worker/engine/engine.js';
import type { ClusterImages } from '../../../worker/images/node-images.js';
import type { NodeHost } from '../../../worker/tasks/node-feature.js';
import type { FilesEngine } from '../container-files/file-saver.js';
import type { VolumeMachine } from '../machine/volume-machine.js';

/** What an action has to work with. */
export interface WorkContext {
  host?: NodeHost | undefined;
  images?: ClusterImages | undefined;
  machine: VolumeMachine;
  files?: FilesEngine | undefined;
  volumes: EngineVolumes;
  clock: Clock;
  /** The newest order, and its work. */
  readonly order: VolumeOrder;
  readonly work: VolumeWork;
  /** Aborted when the order is withdrawn. */
  signal: AbortSignal;
  /** Resolves when there is a newer order, or none any more; after `limit_ms` at the latest. */
  untilChange(limit_ms: number): Promise<void>;
  /** Whether work that copies the volumes while they are in use has not ended yet, this one aside. */
  isCopiedByOthers(): boolean;
  /** As in `NodeContext`. */
  secretsOf(taskID: string): string[];
  report(status: Partial<VolumeWorkStatus>): void;
}
