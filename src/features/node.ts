// What features do on each node: a `StartNodeFeature` each.

export { startDiskService } from './disk-usage/node.js';
export { startPathReporter } from './host-paths/node.js';
export { startPullVerifier } from './isolation/node.js';
export { startLeaseKeeper } from './leases/node.js';
export { startNodeLogs } from './logs/node.js';
export { startComposeContainers } from './migration/compose/node.js';
export { startOverlapGuard } from './overlap-guard/node.js';
export { startProjectFiles } from './project-files/node.js';
export { startDataCheck } from './releases/data-check/node.js';
export { startPortRelays } from './task-access/port-forward/node.js';
export { startVolumeWorker } from './volume-data/node.js';
