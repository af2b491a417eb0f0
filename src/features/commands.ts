// The commands of features: `FeatureCommands` each.
export { canaryCommands } from './canaries/commands.js';
export { upgradeCommands } from './cluster-upgrade/commands.js';
export { defaultsCommands } from './defaults/commands.js';
export { diskCommands } from './disk-usage/commands.js';
export { doctorCommands } from './doctor/commands.js';
export { eventCommands } from './events/commands.js';
export { certificateCommands, routeCommands } from './https/commands.js';
export { imageUpdateCommands } from './image-updates/commands.js';
export { migrationCommands } from './migration/commands.js';
export { notifyCommands } from './notifications/commands.js';
export { oneOffCommands } from './one-off/commands.js';
export { scheduleCommands } from './schedules/commands.js';
export { stackCommands } from './stacks/commands.js';
export { execCommands } from './task-access/commands.js';
export { usageCommands } from './usage/commands.js';
export { backupCommands } from './volume-data/backups/commands.js';
export { drainCommands, volumeDataCommands } from './volume-data/commands.js';
export { recoveryCommands } from './volume-data/recovery/commands.js';
