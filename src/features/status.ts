// What features say of the state of services, and of what needs attention: a `FeatureStatus` each.
export { autoscalingStatus } from './autoscaling/status.js';
export { canariesStatus } from './canaries/status.js';
export { clusterUpgradeStatus } from './cluster-upgrade/status.js';
export { httpsStatus } from './https/status.js';
export { imageUpdatesStatus } from './image-updates/status.js';
export { leasesStatus } from './leases/status.js';
export { notificationsStatus } from './notifications/status.js';
export { readinessStatus } from './readiness/status.js';
export { schedulesStatus } from './schedules/status.js';
export { endedBackupsStatus } from './volume-data/backups/ended-backups.js';
export { backupsStatus } from './volume-data/backups/status.js';
export { backupChecksStatus } from './volume-data/backups/verification/status.js';
export { lostVolumesStatus } from './volume-data/lost/status.js';
export { protectionStatus } from './volume-data/protection/status.js';
export { recoveryStatus } from './volume-data/recovery/status.js';
export { standbyStatus } from './volume-data/standby/status.js';
export { volumeDataStatus } from './volume-data/status.js';
