// What features do on each node: a `NodeFeatureClass` each.
export { OverlapGuard } from './overlap-guard/node.js';
