import * as features from '../../features/controllers.js';
import { createReleaseMigration } from '../../migrations/open-releases.js';
import { newestLevel } from '../../model/feature-level.js';
import type { Controller, ControllerInputs, FeatureController } from './controller.js';
import { featureLevelController } from './feature-level.js';
import { massSilenceController } from './mass-silence.js';
import { membershipController } from './membership.js';
import { overlayKeysController } from './overlay-keys.js';
import { rootRotationController } from './root-rotation.js';
import { ServiceController } from './services/service-controller.js';
import { tunnelSubnetController } from './tunnel-subnet.js';
import { volumesController } from './volumes.js';

/** Creates all controllers. Each new leader does so, so that they start without memory. */
export function createControllers(inputs: ControllerInputs): Controller[] {
  return [
    membershipController(inputs.raftStatus),
    massSilenceController,
    new ServiceController(inputs.upToDate),
    rootRotationController,
    overlayKeysController,
    tunnelSubnetController,
    featureLevelController(inputs.newestLevel ?? newestLevel),
    volumesController,
    ...[createReleaseMigration, ...Object.values<FeatureController>(features)].flatMap(
      (create) => create(inputs) ?? [],
    ),
  ];
}
