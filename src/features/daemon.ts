// What features add to the daemon's process: a `DaemonFeature` each. Simulations have none of it.
export { upgradeDaemon } from './cluster-upgrade/daemon.js';
export { doctorDaemon } from './doctor/daemon.js';
export { gitDaemon } from './git-deploy/daemon.js';
export { httpsDaemon } from './https/daemon.js';
export { imageUpdateDaemon } from './image-updates/daemon.js';
export { notificationDaemon } from './notifications/daemon.js';
