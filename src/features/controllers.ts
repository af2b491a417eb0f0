// What features do on the leader: a `FeatureController` each.
export { createAutoscalingController } from './autoscaling/controller.js';
export { createCanaryController } from './canaries/controller.js';
export { createAcmeController } from './https/acme/controller.js';
export { createCertificateController } from './https/controller.js';
export { createTraefikController } from './https/traefik/controller.js';
export { createImageCheckController } from './image-updates/checks/controller.js';
export { createImageUpdateController } from './image-updates/controller.js';
export { createLeaseController } from './leases/controller.js';
export { createNotificationController } from './notifications/controller.js';
export { createReceiverTestController } from './notifications/test-controller.js';
export { createRebalancingController } from './rebalancing/controller.js';
export { createScheduleController } from './schedules/controller.js';
export { createStackHistoryController } from './stacks/controller.js';
export { createBackupController } from './volume-data/backups/controller.js';
export { createVolumeDataController } from './volume-data/controller.js';
export { createFailoverController } from './volume-data/failover/controller.js';
export { createStandbyController } from './volume-data/standby/controller.js';
