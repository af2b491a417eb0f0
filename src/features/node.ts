// What features do on each node: a `NodeFeatureClass` each.

export { LeaseKeeper } from './leases/node.js';
export { OverlapGuard } from './overlap-guard/node.js';
export { VolumeWorker } from './volume-data/node.js';
