// What other code asks about a service's labels of a feature. Commands load this, so nothing here may import a package.
export { isAutoscaled, replicasFollowLoad } from './autoscaling/labels.js';
export { canaryLabels } from './canaries/labels.js';
export { followedImageAfterRollback, isOwnImageUpdate, isRolledBackDigest } from './image-updates/followed-image.js';
export { leaseByLabels_ms } from './leases/labels.js';
export { isScheduledJob, scheduleLabels } from './schedules/labels.js';
export { backupSecretNames } from './volume-data/backups/labels.js';
