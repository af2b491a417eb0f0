// What features do in the sessions of nodes, on every manager: a `DispatcherFeatureClass` each.

export { WebhookReceiver } from './git-deploy/dispatcher.js';
export { HostPathExchange } from './host-paths/dispatcher.js';
export { HttpPublisher } from './https/publishing/http-publisher.js';
export { LeaseGrants } from './leases/grants.js';
export { TakeoverExchange } from './migration/compose/dispatcher.js';
export { ProtectionExchange } from './volume-data/protection/protection-exchange.js';
export { VolumeWorkExchange } from './volume-data/work/orders.js';
