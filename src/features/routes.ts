// The endpoints of features: a list of `Route` each.
export { canaryRoutes } from './canaries/routes.js';
export { upgradeRunRoutes } from './cluster-upgrade/run-routes.js';
export { upgradeTransferRoutes } from './cluster-upgrade/transfer/routes.js';
export { doctorRoutes } from './doctor/routes.js';
export { eventHistoryRoutes } from './events/routes.js';
export { httpsRoutes } from './https/routes.js';
export { imageUpdateRoutes } from './image-updates/routes.js';
export { migrationRoutes } from './migration/routes.js';
export { receiverRoutes } from './notifications/routes.js';
export { oneOffRoutes } from './one-off/routes.js';
export { stackRoutes } from './stacks/routes.js';
export { execRoutes } from './task-access/routes.js';
export { usageRoutes } from './usage/routes.js';
export { volumeBackupRoutes } from './volume-data/backups/routes.js';
export { backupCheckRoutes } from './volume-data/backups/verification/routes.js';
export { recoveryRoutes } from './volume-data/recovery/routes.js';
export { volumeDataRoutes } from './volume-data/routes.js';
