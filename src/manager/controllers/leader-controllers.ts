import { AutoscalingController } from '../../features/autoscaling/controller.js';
import { CanaryController } from '../../features/canaries/controller.js';
import { RebalancingController } from '../../features/rebalancing/controller.js';
import { scheduledRunsController } from '../../features/schedules/controller.js';
import { newestLevel } from '../../model/feature-level.js';
import type { RaftStatus } from '../../raft/node.js';
import type { View } from '../../store/view.js';
import type { LoadSource } from '../usage/service-load.js';
import type { Controller } from './controller.js';
import { featureLevelController } from './feature-level.js';
import { membershipController } from './membership.js';
import { overlayKeysController } from './overlay-keys.js';
import { rootRotationController } from './root-rotation.js';
import { ServiceController } from './services/service-controller.js';
import { tunnelSubnetController } from './tunnel-subnet.js';
import { volumesController } from './volumes.js';

export interface ControllerInputs {
  /** Undefined: the members of the Raft group must not change now. */
  raftStatus: () => RaftStatus | undefined;
  /** For a dry run: a state that needs no plan, so that only later changes are planned. */
  upToDate?: View;
  /** Undefined in a dry run. */
  load?: LoadSource;
  /** The highest feature level that this manager supports: lower ones are for simulations of mixed versions. */
  newestLevel?: number | undefined;
}

/** Creates all controllers. Each new leader does so, so that they start without memory. */
export function createControllers({
  raftStatus,
  upToDate,
  load,
  newestLevel: level = newestLevel,
}: ControllerInputs): Controller[] {
  return [
    membershipController(raftStatus),
    new ServiceController(upToDate),
    new CanaryController(load),
    rootRotationController,
    overlayKeysController,
    tunnelSubnetController,
    featureLevelController(level),
    volumesController,
    // A run that falls into the time that a dry run skips does not follow from its change.
    ...(upToDate === undefined ? [scheduledRunsController] : []),
    new AutoscalingController(load),
    new RebalancingController(upToDate !== undefined),
  ];
}
